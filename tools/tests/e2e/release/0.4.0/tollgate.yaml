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
  - { name: "openai", kind: "openai", base_url: "${BATCH_URL}/openai/v1", credentials: [{ name: "a", api_key: "encrypted:01488048e6ebde8ee20000000000000000dfebe7a25ee1fd1b7d1c4ea5011949ae46937984b38c79cc22e8f5d194871bb81d868807cc6e978fe6676f9bd620daab1a63ffab9efc75ba28e8a1bbcc3d624759492ecc3af4d67da3129bbe74f5986a242b7a1514aa38633fd24835efa842ad" }] }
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
receipt_sinks: { archive: { url: "encrypted:01488048e6ebde8ee20000000000000000aef9592d3b8f476663d6ad9bbaed59994ae47a1e82f61054ac0b353833aa580885e6e65041d9a1c22f83a6e8f91083a397021393fddc9dfaffa00dd48ec37b8591ed6b38a6f69f2dcfa356fcef2443aef1614d5e9c7b945c3417ec6fe63d660f76344567aa1bf629c200a153d8ecf766a68867", interval_ms: 10 } }
identity: { issuers: [{ issuer: "http://127.0.0.1:10455", audience: "tollgate", name_claim: "name", keys: [{ claim: "groups", value: "staff", key: "demo", personal_keys: 2 }] }] }
