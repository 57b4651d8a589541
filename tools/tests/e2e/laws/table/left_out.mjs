// The settings that the search leaves out, by the sections of the configuration's reference, each with its reason.
// A setting that can change what a model call gets or costs belongs in features.mjs, restrictions.mjs or ways.mjs instead.
export const LEFT_OUT = [
  {
    reason: "It has no effect on calls: it says where the process listens and stores, or how it stops.",
    fields: {
      "Top level": "data_dir disk_reserve_bytes drain_announce_ms drain_timeout_ms",
      listen: "address",
      cluster: "node bind advertise join keys home",
      log: "file",
    },
  },
  {
    reason: "It has no effect on calls: it concerns admins, the dashboard's sign-in, or what is exported about calls.",
    fields: {
      "Top level": "public_url",
      admin: "master_key address tls allow_ips stored_bytes",
      private_networks: "allow",
      "identity.issuers": "client_id client_secret scopes mcp_scopes parameters",
      "identity.issuers.roles": "workspaces",
      telemetry: "otlp_ca metrics metrics_on metrics_token metrics_public",
      receipt_sinks: "clickhouse table queries region ca brokers topic options",
    },
  },
  {
    reason: "It has no effect on a call once its connection stands: it belongs to the TLS handshake.",
    fields: {
      "listen.tls": "cert key min_version client_ca",
      "listen.tls.certificates": "cert key",
      http: "max_tls_handshakes_per_second max_tls_handshakes_per_second_per_ip",
      "providers.tls": "ca server_name insecure",
      "identity.issuers": "tls",
      "workspaces.guardrails.hooks": "ca",
    },
  },
  {
    reason: "It has no effect on what a call gets or costs: it says how the gateway obtains a provider's credential.",
    fields: {
      "providers.credentials": "api_key_file access_key_id secret_access_key session_token",
      "providers.credentials.identity": `source metadata scope token_url client_id client_secret basic_auth audience resource
        issuer parameters tenant_id token_file profile role_arn external_id session_name credentials_file credentials_json ca`,
    },
  },
  {
    reason:
      "It has no effect on calls of models: it belongs to MCP servers or HTTP routes, which have tests of their own.",
    fields: {
      projects: "workspace kind max_streams",
      "projects.servers": `name url command prefix tools needs_grant shared_session caller_header forward_headers headers
        identity tls proxy connect_timeout_ms timeout_ms total_timeout_ms max_tools max_response_bytes`,
      "projects.servers.price": "per_call_usd",
      "projects.routes": "name path methods upstreams identity timeout_ms idle_timeout_ms max_body_bytes price limits",
    },
  },
  {
    reason:
      "It has no effect at the providers of the search: it needs Bedrock, Vertex or a vendor's guardrail service.",
    fields: {
      providers: "project location claude_api extra_betas extra_fields",
      "providers.credentials": "region",
      models: "claude_api plain_model",
      "models.deployments": "claude_api plain_model",
      "workspaces.guardrails.hooks":
        "provider guardrail_id guardrail_version threshold prompt_shield template model entities language score",
    },
  },
  {
    reason:
      "It has no harmless value: it replaces the caller's proof, the embedder, an earlier issuer or the answer's form.",
    fields: {
      "keys.client_certificate": "name",
      "cache.semantic": "embedding_model table_file",
      "workspaces.cache.semantic": "embedding_model",
      "identity.issuers": "replaces",
      "projects.endpoints": "output_schema",
    },
  },
  {
    reason: "It is no choice of the operator: it states a fact about a model, which the tests of translation hold to.",
    fields: { catalog: "file", "Catalog entry": "*" },
  },
];
