// The fields of routing and guardrails, which the gateway, workspaces, keys and endpoints share.
import { type Field, grouped } from "./fields";
import { useList } from "./hooks";
import type { Model } from "./objects";

const PRIORITIES = ["cost", "latency", "quality"];

export const rulesField = (models: string[]): Field => ({
  path: "rules",
  label: "Rules",
  kind: "rows",
  item: "rule",
  fields: [
    { path: "when.model", label: "Asks for the model", choices: models, placeholder: "Any" },
    { path: "when.team", label: "Of the team", placeholder: "Any" },
    { path: "when.percent", label: "Share of callers (%)", kind: "number", placeholder: "All" },
    { path: "when.input_tokens.gte", label: "From input tokens", kind: "number" },
    { path: "when.input_tokens.lt", label: "Below input tokens", kind: "number" },
    { path: "when.monthly_spend_pct.gte", label: "From % of monthly budget", kind: "number" },
    { path: "when.time_of_day", label: "Time of day (UTC)", placeholder: "22:00-06:00" },
    {
      path: "when.bucket",
      label: "Difficulty",
      kind: "select",
      choices: ["simple", "standard", "complex"],
      placeholder: "Any",
    },
    { path: "when.has_schema", label: "Has a schema", kind: "either" },
    { path: "when.has_tools", label: "Has tools", kind: "either" },
    { path: "when.has_images", label: "Has images", kind: "either" },
    { path: "use.model", label: "Then use the model", choices: models },
    { path: "use.priority", label: "Then rank by", kind: "select", choices: PRIORITIES, placeholder: "The default" },
  ],
});

/** The routing preferences, and the models that they offer. */
export function useRoutingFields() {
  const { rows } = useList<Model>("/admin/models");
  const models = rows.map(({ id }) => id);
  const providers = [...new Set(rows.flatMap((model) => model.providers))];
  const fields: Field[] = [
    { path: "default_model", label: "Default model", choices: ["auto", ...models] },
    { path: "default_priority", label: "auto ranks by", kind: "select", choices: PRIORITIES },
    { path: "quality_threshold", label: "Quality threshold (0 to 1)", kind: "number" },
    {
      path: "max_latency_ms",
      label: "auto's latency goal (ms)",
      kind: "number",
      hint: "To the first token. It is no timeout.",
    },
    { path: "max_wait_ms", label: "Max time in the queue (ms)", kind: "number" },
    { path: "allowed_providers", label: "Allowed providers", kind: "list", choices: providers, placeholder: "All" },
    { path: "blocked_providers", label: "Blocked providers", kind: "list", choices: providers, placeholder: "None" },
    { path: "allowed_models", label: "Allowed models", kind: "list", choices: models, placeholder: "All" },
    { path: "blocked_models", label: "Blocked models", kind: "list", choices: models, placeholder: "None" },
    { path: "fallback_enabled", label: "Enable fallbacks", kind: "flag" },
    {
      path: "fallback_chain",
      label: "Fallback chain",
      kind: "order",
      choices: models,
      hint: "These are tried in order, after a model's own fallbacks.",
    },
  ];
  return { fields, models: rows };
}

export const GUARDRAIL_FIELDS: Field[] = [
  { path: "pii_detection_enabled", label: "Detect PII in requests", kind: "flag" },
  { path: "pii_responses", label: "Detect PII in responses", kind: "flag" },
  { path: "pii_action", label: "Action on PII", kind: "select", choices: ["redact", "mask", "block", "flag"] },
  { path: "allowed_tools", label: "Allowed tools", kind: "list", placeholder: "All" },
  { path: "languages", label: "Allowed languages", kind: "list", placeholder: "All", hint: "Such as en, de" },
  {
    path: "max_input_bytes",
    label: "Max request size",
    kind: "bytes",
    placeholder: "No limit",
    hint: "Such as 64 KiB",
  },
  {
    path: "pii_types",
    label: "PII types",
    kind: "set",
    choices: ["email", "phone", "ssn", "credit_card", "api_key", "iban", "ip_address", "mac_address"],
  },
  { path: "pii_allowed_values", label: "Allowed values", kind: "lines", hint: "One a line, such as *@example.com" },
  { path: "deny_patterns", label: "Denied patterns", kind: "lines", hint: "One regular expression a line" },
  {
    path: "pii_custom",
    label: "Custom PII types",
    kind: "rows",
    item: "type",
    fields: [
      { path: "name", label: "Type's name", required: true, placeholder: "staff_id" },
      { path: "pattern", label: "Regular expression", required: true, placeholder: "E[0-9]{6}" },
    ],
  },
  {
    path: "hooks",
    label: "Hooks",
    kind: "rows",
    item: "hook",
    fields: [
      { path: "url", label: "URL", wide: true }, // a service of the file may have none
      { path: "when", label: "Checks", kind: "select", choices: ["request", "response", ["tool_call", "tool call"]] },
      { path: "action", label: "Action", kind: "select", choices: ["block", ["flag", "only flag"]] },
      { path: "timeout_ms", label: "Timeout (ms)", kind: "number", placeholder: "2000" },
      {
        path: "on_failure",
        label: "If it does not answer",
        kind: "select",
        choices: [
          ["close", "Fail closed"],
          ["open", "Fail open"],
        ],
      },
    ],
  },
];

/** A key, a team or a workspace inherits what it leaves unset. */
const inherited = (group: string, fields: Field[]) =>
  fields.map((field): Field => ({
    ...field,
    group,
    path: `${group.toLowerCase()}.${field.path}`,
    kind: field.kind === "flag" ? "either" : field.kind,
    placeholder: field.kind === "lines" ? undefined : "Inherited",
  }));

export const MODEL_BUDGETS_FIELD: Field = {
  path: "budget.models",
  label: "Model budgets",
  kind: "rows",
  item: "model budget",
  fields: [
    { path: "match", label: "Models that match", required: true, placeholder: "*opus*" },
    { path: "daily_usd", label: "Their USD a day", kind: "usd" },
    { path: "weekly_usd", label: "Their USD a week", kind: "usd" },
    { path: "monthly_usd", label: "Their USD a month", kind: "usd" },
  ],
};

/** Of a key, a team or a workspace. */
export const BUDGET_DETAIL_FIELDS = grouped("Budget: time zone and models", [
  { path: "budget.time_zone", label: "Time zone", choices: Intl.supportedValuesOf("timeZone"), placeholder: "UTC" },
  MODEL_BUDGETS_FIELD,
]);

export const useTenantPolicyFields = () => [
  ...BUDGET_DETAIL_FIELDS,
  ...inherited("Routing", useRoutingFields().fields),
  ...inherited("Guardrails", GUARDRAIL_FIELDS),
];
