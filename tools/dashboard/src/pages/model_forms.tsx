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

const MAIN_RATES = ["input", "cached_input", "output"];
const RATE_LABELS: Record<string, string> = {
  input: "Input",
  cached_input: "Cached",
  output: "Output",
  cache_write: "Cache write",
  cache_write_1h: "Cache write for 1 h",
  reasoning: "Reasoning",
  audio_input: "Audio input",
  cached_audio_input: "Cached audio",
  audio_output: "Audio output",
  image_input: "Image input",
  cached_image_input: "Cached images",
  image_output: "Image output",
};
const PIECE_LABELS: Record<string, string> = {
  web_search: "Web search (USD each)",
  image: "Image (USD each)",
  per_minute: "Audio (USD a minute)",
  per_million_chars: "Speech (USD a million characters)",
  per_search: "Rerank (USD each)",
};

function rateLabel(name: string) {
  const [base, above] = name.split(".");
  if (above) return `${RATE_LABELS[above]}, long prompt (USD a million)`;
  return PIECE_LABELS[name] ?? `${RATE_LABELS[base ?? name]} (USD a million)`;
}

/** Every rate that the model has, with what it is now. The gateway completes a price from the catalog. */
function priceFields(model?: Model): Field[] {
  const now = new Map(model?.rates.map(({ name, usd }) => [name, String(usd)]));
  const fields = [...new Set([...MAIN_RATES, "cache_write", ...now.keys()])].map((name): Field => ({
    path: `price.${name}`,
    label: rateLabel(name),
    kind: "number",
    placeholder: now.get(name) ?? (model ? undefined : CATALOG),
    hint: name === "input" ? "Empty rates follow it as in the catalog" : undefined,
  }));
  if (!model?.above_tokens) return fields;
  const placeholder = String(model.above_tokens);
  return [...fields, { path: "price.above.tokens", label: "Long prompt (over tokens)", kind: "number", placeholder }];
}

const modelFields = (others: Model[], model?: Model): Field[] => [
  {
    path: "fallback",
    label: "Fallbacks",
    kind: "order",
    choices: others.map(({ id }) => id),
    hint: "These are tried in order when this model fails.",
  },
  ...priceFields(model),
  { path: "context_window", label: "Context window", kind: "number", placeholder: CATALOG },
  { path: "max_output_tokens", label: "Max output tokens", kind: "number", placeholder: CATALOG },
  { path: "quality", label: "Quality (0 to 1)", kind: "number", placeholder: CATALOG },
];

/** A part that is left out would be free, unless the catalog has it. */
function checkPrice(values: JsonObject, patch: JsonObject) {
  const price = patch.price && pruned(values.price);
  const has = (part: string) => price && getPath(price, part) !== undefined;
  const missing = ["input", "output"].some(has) ? ["input", "output"].find((part) => !has(part)) : undefined;
  if (has("above") && !has("above.tokens"))
    throw new ApiError("Give the number of tokens over which a prompt is long.", 0, "price.above.tokens");
  if (missing) throw new ApiError("Give both the input and the output price, or neither.", 0, `price.${missing}`);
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
        fields={modelFields(
          models.filter((other) => other !== model),
          model,
        )}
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
