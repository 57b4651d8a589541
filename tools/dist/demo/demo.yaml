# The gateway of `make run`, in front of the simulator. Its keys are public: for real use, start from
# tools/dist/install/tollgate.yaml.
listen:
  - address: 127.0.0.1:${TOLLGATE_PORT:-8080}
admin:
  master_key: ${TOLLGATE_MASTER_KEY:-demo-master-key-0123456789}
data_dir: ${TOLLGATE_DATA:-./data}
durability: process
shards: ${TOLLGATE_SHARDS:-0}
telemetry: { metrics_public: true }

providers:
  - name: openai
    kind: openai
    base_url: ${OPENAI_BASE_URL:-http://127.0.0.1:8081/v1}
    credentials:
      - name: primary
        api_key: ${OPENAI_API_KEY:-sk-simulated}

models:
  - id: openai/gpt-4o-mini
    provider: openai
    upstream_model: gpt-4o-mini
    aliases: [gpt-4o-mini]
    price: { input: 0.15, cached_input: 0.075, output: 0.60 }
    context_window: 128000
    max_output_tokens: 16384
  - id: openai/text-embedding-3-small
    provider: openai
    upstream_model: text-embedding-3-small
    aliases: [text-embedding-3-small]
    price: { input: 0.02, output: 0 }
  - id: openai/omni-moderation-latest
    provider: openai
    upstream_model: omni-moderation-latest
    aliases: [omni-moderation-latest]
    price: { input: 0, output: 0 }
  # The simulator always fails for this model. The tutorial gives it a fallback.
  - id: broken
    provider: openai
    upstream_model: mock-status-500
    price: { input: 2.50, output: 10 }
    max_output_tokens: 4096
    quality: 0

keys:
  - name: demo
    secret: ${DEMO_KEY:-gw_virt_demo}
    workspace: default

teams:
  - { id: web, budget: { monthly_usd: 5000 }, users: { budget: { monthly_usd: 400 } } }
  - { id: mobile, budget: { monthly_usd: 2500 }, users: { budget: { monthly_usd: 300 } } }

identity:
  issuers:
    # issuer.py signs in anybody on this machine, without a password.
    - issuer: http://127.0.0.1:${ISSUER_PORT:-8082}
      audience: tollgate
      client_id: tollgate-dashboard
      user_claim: email
      keys:
        - { claim: groups, value: web, team: web, personal_keys: 3 }
        - { claim: groups, value: mobile, team: mobile, personal_keys: 3 }
        - { claim: groups, value: search, team: search, personal_keys: 3 } # docs/rollout.md creates this team
      roles:
        - { claim: groups, value: web-leads, role: admin, teams: [web] }
        - { claim: groups, value: search-leads, role: admin, teams: [search] }
