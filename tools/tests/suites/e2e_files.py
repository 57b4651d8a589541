"""Which end-to-end files belong to make test-long. All others belong to make test."""

# These measure what the gateway does with its processors, so each has the machine to itself.
ALONE = """
    neighbours/neighbours operations/overload
"""
# These need programs that only make test-long installs: Python's SDKs, ClickHouse, promtool, kcat, strace,
# tinyproxy or further shells.
NEED_TOOLS = """
    clients/batches_python clients/gemini_python clients/more_routes clients/python clients/sdk_routes
    clients/sdk_types docs/docs mcp/sdks metering/reconcile_long operations/command_line outputs/clickhouse
    outputs/clickhouse_absent outputs/monitoring outputs/otlp outputs/sinks providers/identity_sdks providers/proxy
    providers/wildcards sockets/python store/damage translation/threads
"""
# These are slow, and some need Chromium or Python's SDKs too.
SLOW = """
    access/bounds access/endless access/holder access/leaving access/many_keys access/names access/personal_keys
    access/projects access/tls_chains access/tls_scan access/tokens clients/batches clients/gemini clients/gemini_readme
    clients/libraries clients/long_answers_python cluster/accidents cluster/batches cluster/budgets cluster/config
    cluster/deaths cluster/growth cluster/healing cluster/objects cluster/output_caps cluster/payments cluster/projects
    cluster/queries cluster/runs cluster/standing cluster/totals cluster/voters content/prompt_cache
    content/semantic_encoder dashboard/accounts dashboard/bad_day dashboard/conversation dashboard/dashboard
    dashboard/forms dashboard/other_origin dashboard/overview dashboard/sign_in dashboard/tenants mcp/accounts
    mcp/callers mcp/calls mcp/clients mcp/conformance mcp/differential mcp/issuers mcp/lists mcp/odd_servers mcp/state
    mcp/subscriptions mcp/teams metering/batch_windows metering/budget_zones metering/limits_restarts metering/race
    metering/runs metering/savings metering/statements neighbours/shares operations/busy operations/editor
    operations/handover operations/held_bytes operations/local_gateway operations/on_demand operations/openapi
    operations/recommendations_apply operations/recommended operations/what_if outputs/alerts outputs/live outputs/log
    outputs/watch projects/http_cluster projects/http_faults projects/http_large providers/clouds_python
    providers/engines providers/identity release/cluster routing/apart routing/breakers routing/differential
    sockets/transport store/batch_deaths store/batch_doubts store/clocks store/durability store/exports store/retention
    translation/background translation/conversations
"""
