// Adding and changing models and their fallbacks.
import { FormOpener } from "../components/actions";
import { ApiError } from "../lib/api";
import { type Config, changesOf, declareModels, dropFallbacks, modelPath, pruned } from "../lib/config";
import type { Field } from "../lib/fields";
import { type JsonObject, getPath } from "../lib/json";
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
  { path: "price.cached_input", label: "Cached (USD a million)", kind: "number" },
  { path: "price.output", label: "Output (USD a million)", kind: "number", placeholder: CATALOG },
  { path: "context_window", label: "Context window", kind: "number", placeholder: CATALOG },
  { path: "max_output_tokens", label: "Max output tokens", kind: "number", placeholder: CATALOG },
  { path: "quality", label: "Quality (0 to 1)", kind: "number", placeholder: CATALOG },
];

/** A price replaces the catalog's as a whole, so a part that is left out would be free. */
function checkPrice(values: JsonObject, patch: JsonObject) {
  const price = patch.price && pruned(values.price);
  const missing = price ? ["input", "output"].find((part) => getPath(price, part) === undefined) : undefined;
  if (missing)
    throw new ApiError("Give both the input and the output price, or no price at all.", 0, `price.${missing}`);
}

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
    {
      path: "catalog_model",
      label: "Name in the catalog",
      placeholder: "The same",
      hint: "For the prices of an Azure deployment",
    },
    ...modelFields(models),
  ];
  function add(values: JsonObject) {
    checkPrice(values, values);
    return config.save("Added the model", [
      ...declareModels(models, values.fallback),
      { op: "add", path: ["models"], value: pruned(values) },
    ]);
  }
  return <FormOpener label="Add model" primary fields={fields} submit="Add" onSubmit={add} />;
}

export function ModelActions({ config, models, model }: Props & { model: Model }) {
  const { id } = model;
  const entry = config.models.find((each) => each.id === id);
  function save(values: JsonObject, patch: JsonObject) {
    const changes = changesOf(modelPath(id), values, patch);
    const declared = [...declareModels(models, [id]), ...declareModels(models, patch.fallback)];
    checkPrice(values, patch);
    return config.save(`Saved ${id}`, changes.length ? [...declared, ...changes] : []);
  }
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
          It is no other model's fallback any more, but Routing or a key may still name it. If a wildcard covers it, it
          stays, with the wildcard's settings.
        </FormOpener>
      )}
    </>
  );
}
