// The features, with values that restrict nothing in a history of history.mjs. Any two can be on together.
//
// A row's `settings` are merged into the plain ones. `call(call, company)` gives members of a call that its client sends
// otherwise, and `during(company)` happens while all calls are under way. A feature with `isInBoth` is meant to change
// answers, so the plain run has it too, and the other features must leave its effect alone. With `heldBytes`, an answer
// that ends in an error may lack so much at its end.
import { MODELS, PERSON } from "../company.mjs";
import { PRICES } from "../provider.mjs";

const HUGE_USD = 1000000,
  HOUR_MS = 3600000,
  LOOPBACK = ["127.0.0.0/8"];
const AMOUNTS = { daily_usd: HUGE_USD, weekly_usd: HUGE_USD, monthly_usd: HUGE_USD };
const BUDGET = { ...AMOUNTS, per_request_usd: 1000, unbounded_reserve_usd: 1, time_zone: "Asia/Tokyo" };
const MODEL_BUDGET = { models: ["*opus*", MODELS.large].map((match) => ({ match, ...AMOUNTS })) };
const LIMITS = { rpm: 1e6, rph: 1e6, rpd: 1e6, tpm: 1e10, tpm_counts_cached: false };
const RUNS = { budget_usd: HUGE_USD, max_calls: 1000, max_minutes: 600, required: true };
const CACHE = { cache_enabled: true, ttl_seconds: 60, exclude_models: ["unused"], max_bytes: 1 << 24 };
const SEMANTIC = { enabled: true, similarity_threshold: 1, verify_percent: 0 };
const ALERTS = { webhook_url: "ORIGIN/alerts", webhook_format: "text" };

const ALLOWS_ALL = {
  allowed_providers: ["alpha", "beta"],
  blocked_providers: ["unused"],
  allowed_models: ["*"],
  blocked_models: ["*unused*"],
  fallback_enabled: true,
  default_model: MODELS.small,
  default_priority: "quality",
  quality_threshold: 0.5,
  max_latency_ms: HOUR_MS,
};
const MASKING = {
  pii_detection_enabled: true,
  pii_action: "mask",
  pii_types: ["email", "iban", "api_key"],
  pii_custom: [{ name: "ticket", pattern: "TICKET-[0-9]{9}" }],
  pii_allowed_values: ["*@example.org"],
};
const CHECKS = { deny_patterns: ["never said"], allowed_tools: ["*"], max_input_bytes: 1 << 24, languages: ["en"] };
const HOOK = {
  kind: "tollgate",
  url: "ORIGIN/hook",
  action: "block",
  timeout_ms: 60000,
  on_failure: "close",
  headers: { "x-from": "gateway" },
  secret: "a-secret-of-the-hook",
  skip_system: true,
};

const eachOf = (names, fields) => Object.fromEntries(names.map((name) => [name, fields]));
const eachModel = (fieldsOf) => ({
  models: Object.fromEntries(Object.entries(MODELS).map(([name, id]) => [id, fieldsOf(name, id.split("/")[1])])),
});
const eachProvider = (fields) => ({ providers: eachOf(["alpha", "beta"], fields) });
const nameOf = ({ model }) => Object.keys(MODELS).find((name) => MODELS[name] === model);

// The places through which each call of a history passes, and how a setting is put there.
export const SCOPES = {
  gateway: (fields) => fields,
  workspace: (fields) => ({ workspaces: { default: fields } }),
  team: (fields) => ({ teams: { web: fields } }),
  key: (fields) => ({ keys: { app: fields } }),
  "workspace's people": (fields) => ({ workspaces: { default: { users: { header: "x-user", ...fields } } } }),
  "team's people": (fields) => ({
    workspaces: { default: { users: { header: "x-user" } } },
    teams: { web: { users: fields } },
  }),
};
const TENANTS = ["workspace", "team", "key"],
  PAYERS = [...TENANTS, "workspace's people", "team's people"],
  LEVELS = ["gateway", ...TENANTS];

const at = (scopes, name, fields) =>
  scopes.map((scope) => ({ name: `${name} of the ${scope}`, settings: SCOPES[scope](fields) }));
const feature = (name, settings, more) => ({ name, settings, ...more });
const personPath = `/people/${encodeURIComponent(PERSON.email)}`;

const MONEY = [
  ...at(PAYERS.slice(0, -1), "a budget", { budget: BUDGET }),
  ...at(["team's people"], "a budget", { budget: { ...AMOUNTS, unlimited: ["per_request_usd"] } }),
  ...at(PAYERS, "a model budget", { budget: MODEL_BUDGET }),
  feature("a tag's budget", SCOPES.workspace({ tag_budgets: [{ tag: "job=nightly", budget: BUDGET }] })),
  feature("limits of runs", { ...SCOPES.key({ runs: RUNS }), ...SCOPES.team({ people_key: { runs: RUNS } }) }),
  feature("a small reserve for output", SCOPES.team({ budget: { daily_usd: HUGE_USD, reserve_output_tokens: 2000 } })),
  // All calls of a history cost less than 4 USD together, but they reserve more than this at once.
  feature(
    "a budget for which calls wait",
    SCOPES.workspace({ tag_budgets: [{ tag: "task=large", budget: { weekly_usd: 9 } }] }),
  ),
  feature("exact limits", { reservations: "worst_case", unbounded_reserve_usd: 1, refusal_note: "Ask finance." }),
  feature("a platform fee", SCOPES.workspace({ platform_fee_percent: 10 })),
  feature(
    "a prepaid balance",
    {
      ...eachModel(() => ({ hosted: true, free_tokens_per_month: 0 })),
      ...SCOPES.workspace({ auto_reload: { threshold_usd: 1, amount_usd: 10, webhook_url: "ORIGIN/charge" } }),
    },
    { before: (company) => company.api("POST", "/workspaces/default/deposits", { amount_usd: HUGE_USD }) },
  ),
  feature("a person's own settings", SCOPES["workspace's people"]({}), {
    person: { budget: AMOUNTS, limits: { rpm: 1e6 }, until: "2100-01-01T00:00:00Z", disabled: false },
    before(company) {
      return company.api("PATCH", personPath, this.person);
    },
  }),
  feature(
    "prices of what no call uses",
    eachModel((name, upstream) => ({
      price: {
        ...eachOf(["cached_input", "cache_write", "cache_write_1h", "cache_write_12h"], 1),
        ...eachOf(["audio_input", "cached_audio_input", "audio_output"], 1),
        ...eachOf(["image_input", "cached_image_input", "image_output"], 1),
        ...eachOf(["web_search", "image", "per_minute", "per_million_chars", "per_search"], 0.01),
        reasoning: PRICES[upstream].output,
        min_audio_s: 1,
        incomplete: false,
        above: {
          tokens: 900000,
          ...eachOf(["input", "cached_input", "output", "cache_write", "cache_write_1h", "cache_write_12h"], 13),
        },
      },
      price_variants: [
        { service_tier: "flex", speed: "fast", inference_geo: "us", since: "2100-01-01", hours: "01:00-02:00" },
      ].map((variant) => ({ ...variant, price: PRICES[upstream] })),
    })),
  ),
  feature(
    "a discount on the catalog",
    eachProvider({ discount_percent: 50, regional_pricing: false, output_tokens_per_second: 1000 }),
  ),
];

const RATES = [
  ...at(PAYERS.slice(0, -1), "limits", { limits: LIMITS }),
  ...at(["team's people"], "limits", { limits: { ...LIMITS, unlimited: ["concurrency"] } }),
  feature("a plan", { plans: { wide: LIMITS }, ...SCOPES.workspace({ plan: "wide" }) }),
  feature("limits of an address", { http: { limits_per_ip: { ...LIMITS, smooth: false } } }),
  feature("limits of a credential", {
    providers: { beta: { credentials: { main: { limits: { rpm: 1e6, tpm: 1e10, tpm_counts_cached: false } } } } },
  }),
  feature("a provider's concurrency", eachProvider({ max_concurrency: 1000 })),
  feature("a server of one's own", { providers: { alpha: { gpu: { price_per_hour_usd: 0, max_concurrency: 0 } } } }),
  feature("a queue", { routing: { max_wait_ms: HOUR_MS } }),
  feature(
    "a limit for which calls wait",
    SCOPES.key({ limits: { concurrency: 5 }, queue_weight: 2, routing: { max_wait_ms: HOUR_MS } }),
  ),
];

const ROUTING = [
  ...at(LEVELS, "a policy that allows all", { routing: ALLOWS_ALL }),
  ...at(["team", "key"], "a list of all models", { models: Object.values(MODELS) }),
  ...at(["gateway", "team"], "a chain of fallbacks", { routing: { fallback_chain: [MODELS.small] } }).map((row) => ({
    ...row,
    isInBoth: true,
  })),
  feature("a residency that all providers meet", {
    region: "eu",
    ...eachProvider({ region: "eu" }),
    ...SCOPES.workspace({ residency: "eu" }),
  }),
  feature("a rule that matches no call", {
    routing: {
      rules: [
        {
          when: {
            input_tokens: { gt: 1e8, gte: 1e8, lt: 1e9, lte: 1e9, eq: 5e8 },
            ...eachOf(["has_schema", "has_tools", "has_images"], true),
            monthly_spend_pct: { gte: 99 },
            time_of_day: "01:00-02:00",
            region: "nowhere",
            team: "web",
            key_tag: { never: "set" },
            bucket: "complex",
          },
          use: { model: MODELS.small, priority: "cost" },
        },
      ],
    },
  }),
  feature(
    "a percent rule for all callers",
    { routing: { rules: [{ when: { model: MODELS.small, percent: 100 }, use: { model: MODELS.large } }] } },
    { isInBoth: true },
  ),
  feature("stream recovery", { routing: { stream_recovery: "continue" } }, { isInBoth: true }),
  feature("more attempts", { routing: { retries: { max_attempts: 4 } } }, { isInBoth: true }),
  feature("scores and trials", {
    routing: {
      score_always: true,
      baseline_model: MODELS.opus,
      shadow_percent: 0,
      trials: [{ model: MODELS.small, shadow_model: MODELS.large, until: "2020-01-01T00:00:00Z" }],
      hedge: { enabled: false, after_percentile: 99 },
    },
  }),
  feature("a patient breaker", {
    routing: { breaker: { error_rate: 1, window_ms: 1000, open_ms: 1, last_resort: true } },
  }),
  feature(
    "long timeouts",
    eachProvider({ timeouts: eachOf(["head_ms", "first_token_ms", "idle_ms", "total_ms"], HOUR_MS) }),
  ),
  feature("short names", {}, { call: (call) => ({ name: call.model.split("/")[1] }) }),
  feature(
    "aliases",
    eachModel((name) => ({ aliases: [`our-${name}`] })),
    { call: (call) => call.number % 2 && { name: `our-${nameOf(call)}` } },
  ),
  feature(
    "public names",
    eachModel((name) => ({ public_name: `Our ${name}`, slug: name })),
    { call: (call) => call.number % 3 === 0 && { name: `Our ${nameOf(call)}` } },
  ),
  feature("a wildcard beside the models", { models: { "beta/*": { provider: "beta" } } }),
  feature("a list of deployments", {
    models: {
      "alpha/spare": {
        deployments: [
          {
            provider: "alpha",
            credential: "first",
            upstream_model: "large",
            catalog_provider: "openai",
            catalog_model: "gpt-4o",
            vendor: "openai",
            price: PRICES.large,
            weight: 2,
          },
        ],
      },
    },
  }),
  feature("facts of a model", {
    models: {
      [MODELS.small]: {
        upstream_model: "small",
        catalog_provider: "openai",
        catalog_model: "unknown",
        vendor: "meta",
        context_window: 1000000,
        max_output_tokens: 200000,
        quality: 0.7,
        defaults: { seed: 1 },
        capabilities: ["chat", "streaming", "tools", "sampling"],
      },
    },
  }),
  feature("a provider's options", {
    providers: {
      alpha: { optional: true, headers: { "x-from": "gateway" }, unknown_fields: "drop", drop_logprobs: true },
      beta: { api_version: "2023-06-01", congestion: "system", idle_connection_ms: HOUR_MS, proxy: "none" },
    },
  }),
  feature("a credential that callers could bring", {
    providers: {
      beta: { credentials: { own: { from_caller: true, caller_prefixes: ["sk-own-"], models: ["subscribed"] } } },
    },
    models: { subscribed: { provider: "beta", price: PRICES.small } },
  }),
  feature("a credential that is off", {
    providers: {
      beta: { credentials: { main: { weight: 5 }, old: { api_key: "beta.old", disabled: true, organization: "o" } } },
    },
  }),
];

const CONTENT = [
  ...at(LEVELS, "masking with nothing to mask", { guardrails: MASKING }),
  ...at(LEVELS, "checks that all pass", { guardrails: CHECKS }),
  ...at(["gateway", "team"], "a scan of responses", { guardrails: { ...MASKING, pii_responses: true } }).map((row) => ({
    ...row,
    // The last bytes of a broken stream may be half of a ticket's number, so they have to stay behind.
    heldBytes: "TICKET-123456789".length,
  })),
  ...at(["gateway", "team"], "a hook on requests", { guardrails: { hooks: [{ ...HOOK, when: "request" }] } }),
  ...at(["workspace"], "a hook on tool calls", { guardrails: { hooks: [{ ...HOOK, when: "tool_call" }] } }),
  ...at(["gateway", "workspace", "key"], "the cache", { cache: CACHE }),
  feature("the semantic cache", {
    cache: { ...CACHE, semantic: { ...SEMANTIC, encoder_file: "none", max_entries: 100, embedding_timeout_ms: 60000 } },
    ...SCOPES.workspace({ cache: { semantic: SEMANTIC } }),
  }),
  ...at(["workspace", "key"], "the prompt cache", { prompt_cache: "auto" }),
  feature("the prompt cache of the models", {
    ...eachModel(() => ({ prompt_cache: "auto" })),
    ...SCOPES.team({ people_key: { prompt_cache: "auto" } }),
  }),
  feature("stored content", {
    ...SCOPES.workspace({
      retention: {
        ...eachOf(["store_prompts", "store_responses", "conversation_store"], true),
        receipts_days: 30,
        content_days: 7,
        audit_days: 30,
        responses_ttl_seconds: 600,
        kept_bytes: 1 << 28,
        client_addresses: false,
      },
    }),
    ...SCOPES.key({ retention: { kept_bytes: 1 << 27 } }),
  }),
  ...at(["team", "key"], "stored content", { retention: { store_prompts: true, store_responses: true } }),
  feature("idempotency keys", {}, { call: ({ number }) => ({ headers: { "idempotency-key": `call-${number}` } }) }),
];

const ACCESS = [
  ...at(["workspace", "key"], "allowed addresses", { allow_ips: LOOPBACK }),
  ...at(["team", "key"], "tags", { tags: { centre: "4711" } }),
  feature("tags of the team's people", SCOPES.team({ people_key: { tags: { via: "sign-in" } } })),
  feature(
    "a narrow key",
    SCOPES.key({
      scopes: ["chat", "responses", "receipts"],
      endpoints: ["none/*"],
      environment: "prod",
      expires_at: "2100-01-01T00:00:00Z",
    }),
  ),
  feature("display names", { ...SCOPES.workspace({ display_name: "Shop" }), ...SCOPES.team({ display_name: "Web" }) }),
  feature("managed settings", {
    agents: { claude_code: { cleanupPeriodDays: 30 } },
    ...SCOPES.team({ agents: { claude_code: { cleanupPeriodDays: 20 } } }),
  }),
  feature("another workspace that may do nothing", {
    workspaces: { idle: { budget: { monthly_usd: 0 }, routing: { blocked_models: ["*"] } } },
    teams: { idle: { workspace: "idle" } },
    keys: { idle: { workspace: "idle", id: "vk_54SDG2R20K5QM0EWKRH0Z5KDMZ", secret_sha256: "ab".repeat(32) } },
  }),
  feature("a key's owner", SCOPES.key({ user: PERSON.email })),
  feature("required users", {
    http: { litellm_user_headers: true },
    ...SCOPES["workspace's people"]({ from_body: true, required: true, max: 100 }),
  }),
  feature(
    "single sign-on",
    {
      identity: {
        issuers: {
          ISSUER: {
            audience: "tollgate",
            user_claim: "email",
            name_claim: "email",
            user_prefix: "",
            clock_skew_ms: 1000,
            jwks_url: "ISSUER/keys",
            roles: [{ claim: "groups", value: "web", role: "viewer", teams: ["web"], continue: true }],
            keys: [
              { claim: "groups", value: "engineering", key: "app" },
              { claim: "groups", value: "web", team: "web", workspace: "default" },
            ],
          },
        },
      },
    },
    {
      call: async ({ number }, company) =>
        number % 3 && { key: await company.token(number % 3 === 1 ? {} : { groups: ["web"] }) },
    },
  ),
  feature("a lockout", { lockout: { failures: 3, window_s: 60, lock_s: 60 } }),
  feature("wide bounds of HTTP", {
    http: {
      ...eachOf(["max_body_bytes", "max_file_bytes", "max_json_values"], 1 << 26),
      ...eachOf(["max_receiving_bytes", "max_receiving_bytes_per_workspace", "max_receiving_bytes_per_ip"], 1 << 26),
      ...eachOf(["memory_wait_ms", "head_timeout_ms", "body_timeout_ms"], HOUR_MS),
      ...eachOf(["keepalive_timeout_ms", "write_stall_timeout_ms"], HOUR_MS),
      ...eachOf(["max_connections", "max_connections_per_ip"], 1000),
      max_head_bytes: 65536,
      max_headers: 64,
      stream_hold_ms: 5,
      trusted_proxies: LOOPBACK,
      allowed_origins: ["*"],
    },
  }),
];

const OPERATION = [
  feature("two worker threads", { shards: 2 }),
  feature("a memory limit", { memory_limit_bytes: 1 << 30 }),
  feature("epoll", { io: "epoll" }),
  feature("durability against power cuts", { durability: "power" }),
  feature("the access log", { log: { access: true, level: "debug", format: "json" } }),
  feature("a cluster", {
    cluster: {
      enabled: true,
      max_nodes: 4,
      budget_mode: "strict",
      epsilon_percent: 1,
      limits_cut_off: "deny",
      max_stale_s: 600,
      lease_wait_ms: 60000,
      datagram_bytes: 1400,
      compare_config: true,
      shared_config: false,
    },
  }),
  feature("alerts", {
    alerts: ALERTS,
    ...SCOPES.workspace({ alerts: { ...ALERTS, threshold_percent: 1, people: true } }),
    ...SCOPES.team({ alerts: ALERTS }),
  }),
  feature("traces", {
    telemetry: {
      otlp_endpoint: "ORIGIN/otlp",
      otlp_interval_ms: 0,
      trace_percent: 100,
      content: true,
      otlp_headers: { "x-from": "gateway" },
      service_name: "gateway",
      resource_attributes: { stage: "test" },
    },
  }),
  feature("a sink", {
    receipt_sinks: {
      far: {
        url: "ORIGIN/sink",
        authorization: "Bearer sink",
        audit: true,
        interval_ms: 10,
        batch_bytes: 4096,
        timeout_ms: 60000,
      },
    },
  }),
  feature("a proxy for other hosts", { proxy: { url: "http://127.0.0.1:1", bypass: ["127.0.0.1"] } }),
  feature(
    "a reload of another key",
    {},
    { during: (company) => company.change({ keys: { new: { secret: "unused" } } }) },
  ),
  feature("a raise of the team's budget", SCOPES.team({ budget: { monthly_usd: HUGE_USD } }), {
    during: (company) => company.change(SCOPES.team({ budget: { monthly_usd: 2 * HUGE_USD } })),
  }),
  feature("a new team from the API", {}, { during: (company) => company.api("POST", "/teams", { id: "new" }) }),
];

export const FEATURES = [...MONEY, ...RATES, ...ROUTING, ...CONTENT, ...ACCESS, ...OPERATION];
