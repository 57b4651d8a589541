# The configuration that the recorded stores were written with. Today's build has to take it as it stands.
listen:
  - address: 127.0.0.1:${PORT}
admin:
  master_key: ${MASTER_KEY}
data_dir: ${DATA_DIR}
region: eu-central
shards: 2
routing: { baseline_model: test/best, breaker: { consecutive_failures: 5 } }
providers:
  - name: mock
    kind: openai_compatible
    base_url: ${MOCK_URL}/v1
    credentials: [{ name: primary, api_key: upstream-secret }]
  - { name: "openai", kind: "openai", base_url: "${BATCH_URL}/openai/v1", credentials: [{ name: "a", api_key: "encrypted:0164635a5e61038b8d0000000000000000f9870a701d1eb7f35fcca550dbf9f0439d91f7833b55a38c2b9d7b9f2ad009f7a8bf609677a1dd4d020bb50e6dbfe233657426f25d97aa884b048805b33bb2d31869d80953a1f0a4cff7ed5099a27b93b83d3d2b3ee8f3a3a25dfacd3f24794e" }] }
  - { name: "fixed", kind: "openai_compatible", base_url: "http://127.0.0.1:10455/v1" }
  - { name: "theirs", kind: "openai_compatible", base_url: "${MOCK_URL}/v1", credentials: [{ name: "own", from_caller: true }] }
  - { name: "timed", kind: "openai_compatible", base_url: "${MOCK_URL}/v1", timeouts: { connect_ms: 2000, first_token_ms: 60000, idle_ms: 60000, total_ms: 600000 } }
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
  - { id: "own/stalling", provider: "mock", upstream_model: "mock-stall-head", hosted: true, quality: 0, price: { input: 2, output: 8 } }
keys:
  - { name: demo, secret: demo-key }
  - { name: revoked, secret: revoked-key }
  - { name: daily, secret: daily-key, limits: { rpd: 1 } }
  - { name: budget, secret: budget-key, budget: { monthly_usd: 0.03 } }
workspaces: [{ id: "archive" }]
receipt_sinks: { archive: { url: "encrypted:0164635a5e61038b8d00000000000000000d5baf51a30d835d4b372b0cec9625778c751ed29e809089210ece5a2b3d6cbda19fd0b0ccc6c62ef563f4dd8863b3542f65ec42ab7d35b45e17d0d0bf8edf318e75fb074050797b3a4f4b1fdeb49434aedb475aadeb44b80627922bb34ee544b3eeccc074333f53f4fd2def319556f0091bcb", interval_ms: 10 } }
identity: { issuers: [{ issuer: "http://127.0.0.1:10455", audience: "tollgate", name_claim: "name", keys: [{ claim: "groups", value: "staff", key: "demo", personal_keys: 2 }, { claim: "groups", value: "fellows", team: "fellows", workspace: "campus", personal_keys: 1 }], roles: [{ claim: "groups", value: "platform", role: "admin" }], scim: { token: "encrypted:0164635a5e61038b8d0000000000000000ffc4f1e8774f4aa6c9fe3152c370f8a05d9fb6b15d41b40d75d99ea2fac426adfc6bcc0cc325da287844a6da6bf14a70d06eda5ca33aaf5a8327bb52c3742b0d3efcf0681cf3c9782e0c805e32f00238618b155620731605242a29adb26ea6ec4e9d58f3b54b6a59b0adaf43a523aaf7afaeeaccaa8256" } }] }
teams: [{ id: "declared" }]
http:
  body_timeout_ms: 30000
private_networks: { allow: ["127.0.0.1"] }
