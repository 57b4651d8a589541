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
  - { name: "openai", kind: "openai", base_url: "${BATCH_URL}/openai/v1", credentials: [{ name: "a", api_key: "encrypted:01a93084e7a07e7cc9000000000000000007b28b6860fa81f1336a6f4f0b56e771045410ccb3698be5c5753721fd666e1894ac6adf9762846684d4e92cf90fd0b073773679c46f6131199c02be13c14914c094f011ee7d73c6b430230c406e43ecf080bbce05eb5c09e6deb7df74cf908e" }] }
  - { name: "fixed", kind: "openai_compatible", base_url: "http://127.0.0.1:10455/v1" }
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
keys:
  - { name: demo, secret: demo-key }
  - { name: revoked, secret: revoked-key }
  - { name: daily, secret: daily-key, limits: { rpd: 1 } }
  - { name: budget, secret: budget-key, budget: { monthly_usd: 0.03 } }
webhooks: { allow: ["127.0.0.1"] }
receipt_sinks: { archive: { url: "encrypted:01a93084e7a07e7cc9000000000000000016deaeddb9b43cf4c921e7b37c6052b051fff7a97680b739538438dbd77760bd8e5ff403752a8ecbcd3e5ad74d93bd49ab39bcad8e05bd574ce045f75e466d0897b8b78c8597fed484fd79df6596b0b1546bc4aaf9482dabd47fc6d96cbde423a8157730fb8beb673590efd4e50aee40184ef3", interval_ms: 10 } }
identity: { issuers: [{ issuer: "http://127.0.0.1:10455", audience: "tollgate", keys: [{ claim: "groups", value: "staff", key: "demo" }] }] }
