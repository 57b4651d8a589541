// The filters that receipts, their histogram and the breakdown of spend all take.
import type { Field } from "./fields";
import { type KeyPicker, useIds } from "./objects";
import { params } from "./router";

export function useReceiptFilters(keys: KeyPicker) {
  const filters: Field[] = [
    { path: "model", label: "Model", choices: useIds("/admin/models") },
    { path: "key", label: "Key", ...keys },
    { path: "status", label: "Status", kind: "select", choices: ["2xx", "4xx", "5xx", "402", "422", "429", "499"] },
    { path: "cache", label: "Cache", kind: "select", choices: ["hit", "semantic", "shared", "miss", "bypass"] },
    {
      path: "fallback",
      label: "Fallback",
      kind: "select",
      choices: [
        ["true", "used"],
        ["false", "not used"],
      ],
    },
    { path: "provider", label: "Provider" },
    { path: "workspace", label: "Workspace" },
    { path: "team", label: "Team" },
    { path: "user", label: "User" },
    { path: "project", label: "Project" },
    { path: "endpoint", label: "Endpoint", placeholder: "project/slug" },
    { path: "api", label: "API" },
    { path: "tag", label: "Tag", placeholder: "name=value" },
    { path: "min_latency_ms", label: "At least (ms)", kind: "number" },
    { path: "min_cost_usd", label: "At least (USD)", kind: "usd" },
    { path: "since", label: "Since", placeholder: "YYYY-MM-DD" },
    { path: "until", label: "Before", placeholder: "YYYY-MM-DD" },
  ];
  return {
    fields: filters.map((field): Field => ({ placeholder: "Any", ...field })),
    query: params(filters.map(({ path }) => path)),
  };
}
