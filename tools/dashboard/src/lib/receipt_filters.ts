// The filters that receipts, their histogram and the breakdown of spend all take.
import type { Field } from "./fields";
import { MISS_REASONS, useIds } from "./objects";
import { params } from "./router";

const USUAL_ERROR_CODES = [
  "budget_exceeded",
  "budget_unreachable",
  "run_exceeded",
  "rate_limit_exceeded",
  "model_not_allowed",
  "model_not_found",
  "guardrail_blocked",
  "context_length_exceeded",
  "upstream_error",
  "upstream_auth_error",
  "upstream_overloaded",
  "upstream_rate_limited",
  "upstream_timeout",
  "client_closed_request",
];

/** The filters of `shown` are the `fields`, and the others are `more`. */
export function useReceiptFilters(shown: string[]) {
  const models = useIds("/admin/models");
  const filters: Field[] = [
    { path: "model", label: "Model", choices: models },
    { path: "requested_model", label: "Asked for", choices: models },
    { path: "key", label: "Key" },
    { path: "status", label: "Status", kind: "select", choices: ["2xx", "4xx", "5xx", "402", "422", "429", "499"] },
    { path: "error_code", label: "Error", choices: USUAL_ERROR_CODES },
    { path: "guardrail", label: "Guardrail" },
    { path: "cache", label: "Cache", kind: "select", choices: ["hit", "semantic", "shared", "miss", "bypass"] },
    {
      path: "fallback",
      label: "Retry or fallback",
      kind: "select",
      choices: [
        ["true", "used"],
        ["false", "not used"],
      ],
    },
    { path: "provider", label: "Provider" },
    { path: "credential", label: "Credential", placeholder: "provider/name" },
    { path: "workspace", label: "Workspace" },
    { path: "team", label: "Team" },
    { path: "user", label: "User" },
    { path: "run", label: "Run" },
    { path: "external_id", label: "External id" },
    { path: "agent", label: "Agent" },
    { path: "address", label: "Address" },
    { path: "personal_key", label: "Personal key" },
    { path: "prompt_cache_miss", label: "Prompt cache miss", kind: "select", choices: Object.entries(MISS_REASONS) },
    { path: "project", label: "Project" },
    { path: "endpoint", label: "Endpoint", placeholder: "project/slug" },
    { path: "api", label: "API" },
    { path: "tag", label: "Tag", placeholder: "name=value" },
    { path: "min_latency_ms", label: "At least (ms)", kind: "number" },
    { path: "min_cost_usd", label: "At least (USD)", kind: "usd" },
  ];
  const all = filters.map((field): Field => ({ placeholder: "Any", ...field }));
  return {
    fields: all.filter(({ path }) => shown.includes(path)),
    more: all.filter(({ path }) => !shown.includes(path)),
    query: params(filters.map(({ path }) => path)),
  };
}
