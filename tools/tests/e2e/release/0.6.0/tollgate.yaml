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
  - { name: "openai", kind: "openai", base_url: "${BATCH_URL}/openai/v1", credentials: [{ name: "a", api_key: "encrypted:017781d120c2bf05660000000000000000f95033f638d6725db3637d91be0dd05cd0592f8ec5f04263aa8386bfb8f87c2a2c9f7823b4432a9753e52e289797ff020479c62934ca6f182a785e2e037cfa271964d8cdea9bb5fe99b4406676140c2f6eace932b670d0ba6025b1606a0f3d34" }] }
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
receipt_sinks: { archive: { url: "encrypted:017781d120c2bf05660000000000000000d5267485b8163ad17ad627a194b5d689c01b641ad9d0b7a50208a2576a0dbe3a5e179863235c6d939d76e53f00958de01a122e593c07fea80e28345d864fd534373de61defc15b79347b5d052a1337f6ca2de88b11a9e50100abb445bd974873c465bd1c0d4452bcdb965d3ed5e0c8265230ea", interval_ms: 10 } }
identity: { issuers: [{ issuer: "http://127.0.0.1:10455", audience: "tollgate", name_claim: "name", keys: [{ claim: "groups", value: "staff", key: "demo", personal_keys: 2 }, { claim: "groups", value: "fellows", team: "fellows", workspace: "campus", personal_keys: 1 }] }] }
