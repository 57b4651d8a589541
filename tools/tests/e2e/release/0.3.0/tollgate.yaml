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
  - { name: "openai", kind: "openai", base_url: "${BATCH_URL}/openai/v1", credentials: [{ name: "a", api_key: "encrypted:0138bf23fcfa9de0bb0000000000000000f9c58b6ab1be09b19b936ee00edd9730441036d95240d1ceb12b3a3e2af234541852195babd0f62c82b41595d4f4be0fe54b856ed773603a6c46b54d357079a6cd532a4263e010e7cfd3be2cd9c13f6174553c06109c3231d532f6b0cc90024a" }] }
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
keys:
  - { name: demo, secret: demo-key }
  - { name: revoked, secret: revoked-key }
  - { name: daily, secret: daily-key, limits: { rpd: 1 } }
  - { name: budget, secret: budget-key, budget: { monthly_usd: 0.03 } }
webhooks: { allow: ["127.0.0.1"] }
receipt_sinks: { archive: { url: "encrypted:0138bf23fcfa9de0bb0000000000000000800c0767d48c20c761c01d922084ebceebcce0f52a18f634b969a5d68497de55676e2b59918fbd75e8245bbc055b71448c48c83b58a76b088fec1b386166aae717a47d6fe2d2a186a63ee3750ef3a3581ccdd22f5655112af1b191d773826584677a197f1fc4c4459fa5334dd89387add6e022", interval_ms: 10 } }
identity: { issuers: [{ issuer: "http://127.0.0.1:10455", audience: "tollgate", name_claim: "name", keys: [{ claim: "groups", value: "staff", key: "demo", personal_keys: 2 }] }] }
