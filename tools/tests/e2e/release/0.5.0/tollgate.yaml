# The configuration that the recorded stores were written with. Today's build has to take it as it stands.
listen:
  - address: 127.0.0.1:${PORT}
admin:
  master_key: ${MASTER_KEY}
data_dir: ${DATA_DIR}
region: eu-central
shards: 2
routing: { baseline_model: test/best }
providers:
  - name: mock
    kind: openai_compatible
    base_url: ${MOCK_URL}/v1
    credentials: [{ name: primary, api_key: upstream-secret }]
  - { name: "openai", kind: "openai", base_url: "${BATCH_URL}/openai/v1", credentials: [{ name: "a", api_key: "encrypted:01968c97be157d61ba000000000000000069a74f8a93e5a40a689cf518929561c3e61c56bcbc6dd0d11b7fbb54785857008c9670e4491d5bdb0753bca28ef2992cb6e153d5048bc73287476d3ed60b23046f0387e70783a7e3220e66bda93e08163ba6a3e30500a4bcf4ce963afbbb932d" }] }
  - { name: "fixed", kind: "openai_compatible", base_url: "http://127.0.0.1:10455/v1" }
  - { name: "theirs", kind: "openai_compatible", base_url: "${MOCK_URL}/v1", credentials: [{ name: "own", from_caller: true }] }
models:
  - { id: test/mock, provider: mock, upstream_model: mock, quality: 0.8, price: { input: 0.15, output: 0.60 } }
  - { id: test/best, provider: mock, upstream_model: mock-no-usage, quality: 0.95, price: { input: 3, output: 15 } }
  - { id: test/rescued, provider: mock, upstream_model: mock-status-500, fallback: [test/mock], price: { input: 4, output: 20 } }
  - { id: test/failing, provider: mock, upstream_model: mock-status-400, price: { input: 4, output: 20 } }
  - { id: test/stalling, provider: mock, upstream_model: mock-stall-head, price: { input: 4, output: 20 } }
  - { id: test/disabled, provider: mock, upstream_model: mock-tool, price: { input: 4, output: 20 } }
  - { id: own/hosted, provider: mock, upstream_model: mock, hosted: true, free_tokens_per_month: 20, price: { input: 4, output: 20 } }
  - { id: "batched", provider: "openai", upstream_model: "up-gpt", quality: 0, price: { input: 2, output: 8 } }
  - { id: "listed", provider: "openai", upstream_model: "gpt-4o-mini", quality: 0 }
  - { id: "cached", provider: "fixed", quality: 0, price: { input: 2, output: 8 } }
  - { id: "self-paid", provider: "theirs", upstream_model: "mock", quality: 0, price: { input: 2, output: 8 } }
  - { id: "own/unmetered", provider: "mock", upstream_model: "mock-no-usage", hosted: true, quality: 0, price: { input: 2, output: 8 } }
  - { id: "dear", provider: "mock", upstream_model: "mock", quality: 0, price: { input: 0, output: 100000 } }
keys:
  - { name: demo, secret: demo-key }
  - { name: revoked, secret: revoked-key }
  - { name: daily, secret: daily-key, limits: { rpd: 1 } }
  - { name: budget, secret: budget-key, budget: { monthly_usd: 0.03 } }
workspaces: [{ id: "archive" }]
webhooks: { allow: ["127.0.0.1"] }
receipt_sinks: { archive: { url: "encrypted:01968c97be157d61ba0000000000000000be3508fe0cd88e8036120941110488790d86be5b5685e27bbf4c8ba560974561f3632301a8fe1b411fad7519b52c6d0050331aeccd4d9e8ec1997f498624863b2b28869039aa47ae5eafaaae19baf3f365ea4cbb05538d7b69409280d0fe36e2e32c3a37dff11a40d6db03bece4efe44b29b9a", interval_ms: 10 } }
identity: { issuers: [{ issuer: "http://127.0.0.1:10455", audience: "tollgate", name_claim: "name", keys: [{ claim: "groups", value: "staff", key: "demo", personal_keys: 2 }, { claim: "groups", value: "fellows", team: "fellows", workspace: "campus", personal_keys: 1 }] }] }
