import { Settings } from "../components/actions";
import { ChangeReach } from "../components/cluster";
import { Locked } from "../components/editor";
import { Form } from "../components/form";
import { Card, Loaded, Page } from "../components/layout";
import { changesOf, declareModels, useConfig } from "../lib/config";
import { type Field, grouped } from "../lib/fields";
import { useGet } from "../lib/hooks";
import { type JsonObject, getPath } from "../lib/json";
import type { Model } from "../lib/objects";
import { rulesField, useRoutingFields } from "../lib/policies";
import { pageUrl } from "../lib/router";
import { type Rule, SidesOfRules } from "./routing_sides";

const RETRY_FIELDS = grouped("Retries and hedging", [
  { path: "retries.max_attempts", label: "Max attempts", kind: "number", placeholder: "auto" },
  { path: "retries.budget_percent", label: "Retry budget (%)", kind: "number" },
  { path: "retries.pause_ms", label: "Pause before a repeat (ms)", kind: "number" },
  {
    path: "stream_recovery",
    label: "A broken stream",
    kind: "select",
    choices: [
      ["none", "Ends"],
      ["continue", "Continues elsewhere"],
    ],
  },
  { path: "hedge.after_percentile", label: "Hedge after percentile", kind: "number" },
  { path: "hedge.enabled", label: "Hedge slow requests, and pay for both attempts", kind: "flag" },
]);

const BREAKER_FIELDS: Field[] = [
  { path: "breaker.consecutive_failures", label: "Open after failures in a row", kind: "number", placeholder: "5" },
  { path: "breaker.error_rate", label: "Open at error rate (0 to 1)", kind: "number", placeholder: "0.5" },
  { path: "breaker.open_ms", label: "Stay open (ms)", kind: "number", placeholder: "30000" },
];

const measuringFields = (models: string[]) =>
  grouped("Savings and shadow requests", [
    { path: "baseline_model", label: "Baseline for savings", choices: models },
    { path: "shadow_percent", label: "Shadow requests (%)", kind: "number" },
    { path: "score_always", label: "Score requests that name a model too", kind: "flag" },
  ]);

/** What only the configuration can set. */
function RulesAndBreaker({ current, models }: { current: object; models: Model[] }) {
  const config = useConfig();
  const rules = rulesField(["auto", ...models.map(({ id }) => id)]);
  const save = (values: JsonObject, patch: JsonObject) => {
    const used = ((patch.rules ?? []) as object[]).map((rule) => getPath(rule, "use.model"));
    return config.save("Saved", [...declareModels(models, used), ...changesOf(["routing"], values, patch)]);
  };
  return (
    <Card
      title="Circuit breaker and rules"
      about="These are part of the configuration, which the role owner may change."
    >
      {config.editable && <ChangeReach />}
      <Locked config={config} what="They" />
      <Form
        fields={[...BREAKER_FIELDS, { ...rules, hint: "The first rule whose conditions are all met applies." }]}
        object={config.editable ? (config.file.data?.document?.routing ?? {}) : current}
        submit="Save"
        readOnly={!config.editable}
        onSubmit={save}
      />
    </Card>
  );
}

export function Routing() {
  const routing = useGet<{ rules?: Rule[] }>("/admin/routing");
  const { fields, models } = useRoutingFields();
  const all = [...fields, ...RETRY_FIELDS, ...measuringFields(models.map(({ id }) => id))];
  return (
    <Page
      title="Routing"
      about="How a model is chosen, and what happens when it fails. Workspaces and keys may have their own preferences."
      actions={<a href={pageUrl("models")}>Fallbacks of single models</a>}
    >
      <Loaded from={routing}>
        {(object) => (
          <>
            <SidesOfRules rules={object.rules} />
            <Settings path="/admin/routing" fields={all} object={object} />
            <RulesAndBreaker current={object} models={models} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
