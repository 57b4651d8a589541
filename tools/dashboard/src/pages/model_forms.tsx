// Adding and changing models and their fallbacks.
import { FormOpener } from "../components/actions";
import { type Config, changesOf, declareModels, dropFallbacks, modelPath, pruned } from "../lib/config";
import type { Field } from "../lib/fields";
import type { JsonObject } from "../lib/json";
import type { Model } from "../lib/objects";

interface Props {
  config: Config;
  models: Model[];
}

const CATALOG = "The catalog's";

const modelFields = (others: Model[]): Field[] => [
  {
    path: "fallback",
    label: "Fallbacks",
    kind: "order",
    choices: others.map(({ id }) => id),
    hint: "These are tried in order when this model fails.",
  },
  { path: "price.input", label: "Input (USD a million)", kind: "number", placeholder: CATALOG },
  { path: "price.cached_input", label: "Cached (USD a million)", kind: "number", placeholder: CATALOG },
  { path: "price.output", label: "Output (USD a million)", kind: "number", placeholder: CATALOG },
  { path: "context_window", label: "Context window", kind: "number", placeholder: CATALOG },
  { path: "max_output_tokens", label: "Max output tokens", kind: "number", placeholder: CATALOG },
  { path: "quality", label: "Quality (0 to 1)", kind: "number", placeholder: CATALOG },
];

export function AddModel({ config, models }: Props) {
  const fields: Field[] = [
    { path: "id", label: "Name", required: true, hint: "What clients ask for" },
    {
      path: "provider",
      label: "Provider",
      kind: "select",
      choices: config.providers.map(({ name }) => name),
      placeholder: "Choose",
      required: true,
    },
    { path: "upstream_model", label: "Name at the provider", placeholder: "The same" },
    ...modelFields(models),
  ];
  const add = (values: JsonObject) =>
    config.save("Added the model", [
      ...declareModels(models, values.fallback),
      { op: "add", path: ["models"], value: pruned(values) },
    ]);
  return <FormOpener label="Add model" primary fields={fields} submit="Add" onSubmit={add} />;
}

export function ModelActions({ config, models, model }: Props & { model: Model }) {
  const { id } = model;
  const entry = config.models.find((each) => each.id === id);
  const save = (values: JsonObject, patch: JsonObject) =>
    config.save(
      `Saved ${id}`,
      Object.keys(patch).length
        ? [
            ...declareModels(models, [id]),
            ...declareModels(models, patch.fallback),
            ...changesOf(modelPath(id), values, patch),
          ]
        : [],
    );
  const remove = () =>
    config.save(`Deleted ${id}`, [...dropFallbacks(config.models, [model]), { op: "remove", path: modelPath(id) }]);
  return (
    <>
      <FormOpener
        label="Edit"
        title={`Edit ${id}`}
        fields={modelFields(models.filter((other) => other !== model))}
        object={entry ?? { fallback: model.fallback }}
        submit="Save"
        onSubmit={save}
      />
      {entry && (
        <FormOpener label="Delete" title={`Delete ${id}?`} submit="Delete" danger onSubmit={remove}>
          It is no other model's fallback any more. If a wildcard covers it, it stays, with the wildcard's settings.
        </FormOpener>
      )}
    </>
  );
}
