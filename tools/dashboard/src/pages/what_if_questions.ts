// The usual questions for a replay: the fields of each, and the request that asks it.
import { ApiError } from "../lib/api";
import { type Config, pruned, wildcardOf } from "../lib/config";
import { type Choice, type Edits, type Field, applyEdits } from "../lib/fields";
import { useList } from "../lib/hooks";
import { type JsonObject, getPath, printJson, withPath } from "../lib/json";
import { type Bounded, type Model, type Stored, useKeys } from "../lib/objects";

export interface Question {
  fields: Field[];
  object?: object; // what the fields start from
  body: () => JsonObject;
}

const choose = (path: string, label: string, choices: Choice[]): Field => ({
  path,
  label,
  kind: "select",
  choices,
  placeholder: "Choose",
  required: true,
});

/** The running configuration with one member replaced. Its sections are JSON, which is YAML too. */
function configWith({ file }: Config, path: string, value: unknown) {
  const sections = Object.entries(withPath(file.data?.document, path, value));
  return sections.map(([name, section]) => `${name}: ${printJson(section)}\n`).join("") + (file.data?.fixed_text ?? "");
}

export function anotherModel(config: Config, models: Model[], { from = "", to }: Edits): Question {
  const ids = ["auto", ...models.map(({ id }) => id)];

  function body() {
    const present = (getPath(config.file.data?.document, "routing.rules") ?? []) as object[];
    return { config: configWith(config, "routing.rules", [{ when: { model: from }, use: { model: to } }, ...present]) };
  }

  return { fields: [choose("from", "Requests for", ids), choose("to", "Had gone to", ids)], body };
}

export function anotherPrice(config: Config, models: Model[], edits: Edits): Question {
  const model = models.find(({ id }) => id === edits.model);
  const rate = (name: "input" | "output", label: string): Field => ({
    path: `price.${name}`,
    label,
    kind: "number",
    required: true,
    hint: model && (model.price ? `It is ${model.price[name]} now.` : "It has no price now."),
  });
  const ids = models.map(({ id }) => id);
  const rates = [rate("input", "Input (USD a million)"), rate("output", "Output (USD a million)")];

  /** A wildcard's model gets an entry. If its quality is unknown, `auto` must still pass over it. */
  function declared({ id, providers, by_name_only }: Model) {
    const wildcard = wildcardOf(config.models, id) ?? { id, provider: providers[0] };
    const written = wildcard.upstream_model?.replace("*", id.slice(wildcard.id.length - 1));
    const upstream_model = written ?? id.slice(id.indexOf("/") + 1);
    return { ...(by_name_only && { quality: null }), ...wildcard, id, upstream_model };
  }

  function body() {
    if (!model) throw new ApiError("Choose a model.", 0, "model");
    const own = config.models.find(({ id }) => id === model.id);
    const priced = applyEdits(rates, edits, own ?? declared(model));
    const all = own
      ? config.models.map((entry) => (entry === own ? priced : entry))
      : [...config.models, { ...(model.by_name_only && { quality: null }), ...(pruned(priced) as object) }];
    return { config: configWith(config, "models", all) };
  }

  return { fields: [choose("model", "Model", ids), ...rates], body };
}

const AMOUNTS = Object.entries({ daily_usd: "USD a day", weekly_usd: "USD a week", monthly_usd: "USD a month" }).map(
  ([path, label]): Field => ({ path, label, kind: "usd", placeholder: "No budget" }),
);

export function useAnotherBudget(edits: Edits): Question {
  const scope = edits.scope ?? "key";
  const { rows } = useList<Stored & Bounded>(`/admin/${scope}s?limit=1000`);
  const keys = useKeys().active;
  const path = `${scope}_id`;
  const id = edits[path];
  const ids = rows.map((each) => each.id);
  const holder =
    scope === "key"
      ? { ...choose(path, "Key", []), ...keys }
      : choose(path, scope === "team" ? "Team" : "Workspace", ids);
  const { daily_usd, weekly_usd, monthly_usd } = rows.find((each) => each.id === id)?.budget ?? {};
  const object = { daily_usd, weekly_usd, monthly_usd };
  return {
    fields: [
      { path: "scope", label: "Budget of a", kind: "select", choices: ["key", "team", "workspace"] },
      holder,
      ...AMOUNTS,
    ],
    object,
    body: () => ({ budget: { scope, id, ...applyEdits(AMOUNTS, edits, object) } }),
  };
}
