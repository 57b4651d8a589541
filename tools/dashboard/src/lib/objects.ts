// Objects of the admin API that several pages show or offer as choices.
import type { Choice, Field } from "./fields";
import { useList } from "./hooks";
import type { Nusd } from "./money";
import { me } from "./session";

export interface Stored {
  id: string;
  name?: string;
  display_name?: string | null;
  declared: boolean;
  built_in?: boolean;
}

export interface Bounded {
  budget: Record<"daily_usd" | "weekly_usd" | "monthly_usd" | "per_request_usd", Nusd | null>;
  limits: Partial<Record<"rpm" | "rph" | "rpd" | "tpm" | "concurrency", number>>;
}

export interface Key extends Stored, Bounded {
  name: string;
  status: string;
  workspace: string;
  team: string | null;
  user: string | null; // its owner
  secret_prefix: string | null;
  expires_at: string | null;
  revoked_at: string | null;
  previous_secret_until: string | null;
  created_at: string | null;
  disabled: boolean;
  people?: boolean; // it is derived from its team, for the people whose rule names that team
  tags: Record<string, string> | null;
}

export interface Model {
  id: string;
  aliases: string[];
  providers: string[];
  fallback: string[];
  from_wildcard: boolean;
  price: { input: number; cached_input: number | null; output: number } | null;
  rates: { name: string; usd: number }[];
  above_tokens: number | null;
  context_window: number | null;
  max_output_tokens: number | null;
  quality: number;
  quality_known: boolean;
  by_name_only: boolean;
  capabilities: string[];
}

export interface Deployment {
  deployment: string;
  models: string[];
  state: string;
  rejected: boolean;
  breaker: string;
  disabled: boolean;
  provider_disabled: boolean;
  in_flight: number;
  attempts: number;
  failures: number;
  breaker_openings: number;
  last_error: {
    kind: string;
    status: number | null;
    cause: string | null;
    advice: string;
    provider_message: string | null;
    at: string;
  } | null;
  listed_or_used: boolean;
  failing_since: string | null;
  trouble: "rejected" | "no_credential" | "down" | "was_down" | "failing" | null;
  recent: { attempts: number; failed: number; served_elsewhere: number };
  token?: { error: string | null } | null;
  ewma_ms: { unary: number | null; first_token: number | null };
}

export interface Savings {
  savings_usd: Nusd;
  cache_savings_usd: Nusd;
  cache_cost_usd: Nusd;
  routing_savings_usd: Nusd;
  routing_cost_usd: Nusd;
  prompt_cache_savings_usd: Nusd;
}

export interface Spend extends Savings {
  requests: number;
  prompt_tokens: number;
  completion_tokens: number;
  spend_usd: Nusd;
  unpriced_calls?: number;
  cached_tokens?: number;
  prompt_cache_miss_usd?: Nusd;
}

export interface CostItem {
  kind: string;
  quantity: number | null;
  rate_usd: Nusd | number | null; // a number if it has more than nine decimals
  usd: Nusd;
}

export interface Receipt {
  request_id: string;
  timestamp: string;
  node: string | null;
  workspace: string | null;
  team: string | null;
  key_id: string | null;
  endpoint: string | null;
  user?: string;
  user_name?: string;
  run?: string | null;
  external_id?: string;
  personal_key_id?: string;
  client?: { address: string | null; agent: string | null } | null;
  prompt_cache?: { miss: string | null; miss_usd: Nusd | null } | null;
  tags: Record<string, string>;
  api: string;
  stream: boolean;
  status: number;
  finish_reason: string | null;
  error: {
    code: string;
    kind: string | null;
    message: string;
    scope: string | null;
    param: string | null;
    rule: string | null;
    provider_code?: string;
    provider_type?: string;
    provider_param?: string;
  } | null;
  routing: { strategy: string | null; requested_model: string | null; winner: string | null; reason: string | null };
  execution: {
    provider: string | null;
    model: string | null;
    credential: string | null;
    latency_ms: number;
    start_ms?: number | null;
    service_tier?: string | null;
    ttft_ms: number | null;
    routing_overhead_ms: number;
    queued_ms: number;
    money_wait?: { scope: string; reservation_usd: Nusd; fitting_max_tokens: number | null };
    output_cap: number | null;
    provider_request_id: string | null;
    upstream_model?: string | null;
    tokens: {
      prompt: number;
      completion: number;
      total: number;
      cached: number;
      cache_write?: number | null;
      reasoning: number;
      estimated: boolean;
    };
  };
  cost: Omit<Savings, "cache_savings_usd"> & {
    provider_cost_usd: Nusd;
    platform_fee_usd: Nusd;
    total_usd: Nusd;
    incomplete: boolean;
    source: string | null;
    paid_by: "gateway" | "caller";
    list_usd: Nusd | null;
    items?: CostItem[] | null;
  };
  cache: { status: string | null; savings_usd: Nusd };
  guardrails: { redactions: Record<string, number>; checks: { kind: string; verdict: string }[] | null };
  fallback: {
    used: boolean;
    attempts: {
      provider: string | null;
      model: string | null;
      status: number | null;
      error: string | null;
      cause?: string | null;
      start_ms?: number | null;
      latency_ms: number;
    }[];
  };
}

export const MISS_REASONS: Record<string, string> = {
  model_changed: "The model changed",
  credential_changed: "The credential changed",
  tools_changed: "The tools changed",
  system_changed: "The system prompt changed",
  messages_changed: "Earlier messages changed",
  parameters_changed: "The parameters changed",
  expired: "The cache expired",
  unknown: "No known reason",
};

export const callsModel = ({ api }: Receipt) => !["mcp.tool", "http", "files", "batches"].includes(api);

export const BUDGET_FIELDS: Field[] = [
  { path: "budget.daily_usd", label: "USD a day", kind: "usd", placeholder: "No budget" },
  { path: "budget.weekly_usd", label: "USD a week", kind: "usd", placeholder: "No budget" },
  { path: "budget.monthly_usd", label: "USD a month", kind: "usd", placeholder: "No budget" },
  { path: "budget.per_request_usd", label: "USD a request", kind: "usd", placeholder: "No budget" },
  {
    path: "budget.unbounded_reserve_usd",
    label: "USD reserved for web search",
    kind: "usd",
    placeholder: "The default",
  },
];

export const REQUEST_LIMIT_FIELDS: Field[] = [
  { path: "limits.rpm", label: "Requests a minute", kind: "limit", placeholder: "No limit" },
  { path: "limits.rph", label: "Requests an hour", kind: "limit", placeholder: "No limit" },
];

export const LIMIT_FIELDS: Field[] = [
  ...REQUEST_LIMIT_FIELDS,
  { path: "limits.rpd", label: "Requests a day", kind: "limit", placeholder: "No limit" },
  { path: "limits.tpm", label: "Tokens a minute", kind: "limit", placeholder: "No limit" },
  {
    path: "limits.tpm_counts_cached",
    label: "Cache reads count as tokens",
    kind: "either",
    placeholder: "Default (yes)",
  },
  { path: "limits.concurrency", label: "Requests at once", kind: "limit", placeholder: "No limit" },
];

export type KeyPicker = Pick<Field, "kind" | "choices" | "hint">;

/** Offers up to a hundred keys as a list, and more through a search. */
export function useKeys() {
  const { rows, more, error } = useList<Key>("/admin/keys?limit=100");
  const picker = (keys: Key[]): KeyPicker => ({
    kind: error ? "text" : more ? "key" : "select",
    choices: keys.map((key): Choice => [key.id, key.name]),
    hint: error && `Type a key's id. The keys could not be loaded: ${error.message}`,
  });
  return { all: picker(rows), active: picker(rows.filter((key) => key.status === "active")) };
}

export const useIds = (path: string) => useList<{ id: string }>(path).rows.map(({ id }) => id);

/** A model that lists no capabilities counts as a chat model. */
export const chatModelIds = (models: { id: string; capabilities?: string[] }[]) =>
  models.filter(({ capabilities }) => !capabilities?.length || capabilities.includes("chat")).map(({ id }) => id);
export function useChatModels() {
  const { rows } = useList<Model>("/admin/models");
  // Forms start with the first.
  const serves = !rows.length || rows.some((model) => !model.by_name_only);
  return serves ? ["auto", ...chatModelIds(rows)] : [...chatModelIds(rows), "auto"];
}

export function useWorkspaceField(): Field {
  const field: Field = { path: "workspace", label: "Workspace", choices: useIds("/admin/workspaces") };
  // A bound admin may not have the default.
  return me.value?.bounds
    ? { ...field, kind: "select", placeholder: "Choose one", required: true }
    : { ...field, placeholder: "default" };
}
