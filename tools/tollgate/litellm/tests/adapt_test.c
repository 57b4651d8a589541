/* Single LiteLLM settings: what they become, what the list says, and that the result loads. */
#include "core/config_json.h"
#include "core/glob.h"
#include "core/kconfig.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/settings/settings.h"
#include "tools/tollgate/litellm/adapt.h"
#include "tools/tollgate/litellm/services.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define ENTRY(name, params) "- {model_name: " name ", litellm_params: {model: " params "}}\n"
#define ONE(params) "model_list:\n" ENTRY("m", params)
#define TWO(first, second) ONE("gpt-4o, " first) ENTRY("m", "o3, " second)

#define LAST                                                                                                           \
	"*'max_attempts':3}},'http':{'litellm_user_headers':true},'workspaces':[{'users':{'from_body':true},'id':'default'}]}"
#define SERVER(fields) "mcp_servers: {wiki: {url: 'http://h/mcp', " fields "}}\n"
#define NO_SERVER(fields, why) {SERVER(fields), LAST, "*1 left out: wiki: " why}

#define BUDGET "litellm_settings: {max_budget: 5}"
#define CACHES(type)                                                                                                   \
	ONE("o3")                                                                                                      \
	ENTRY("e", "text-embedding-3-small")                                                                           \
	"litellm_settings: {cache: true, cache_params: {supported_call_types: "                                        \
	"[" type "]}}"

/* Globs: of the result as JSON with ' for ", and of the list. Without a result, the file is refused. */
static const struct example {
	const char *yaml, *result, *listed;
} examples[] = {
	{ONE("gpt-4o"),
		"*'kind':'openai','timeouts':{'head_ms':600000,'first_token_ms':600000,'idle_ms':600000,'total_ms':"
		"86400000},'credentials':[{'api_key':'${OPENAI_API_KEY}'}],'optional':true*",
		"*changed: master_key: there is none*"},
	{ONE("gemini/gemini-2.5-flash"), "*'${GOOGLE_API_KEY}'*", "*"},
	{ONE("together_ai/org/name, api_key: 0123"), "*'together'*'api_key':'0123'}]}*'upstream_model':'org/name'*",
		"*"},
	{ONE("org/name, custom_llm_provider: openai, api_base: 'http://h/v1/chat/completions'"),
		"*'openai_compatible','base_url':'http://h/v1',*'org/name'*", "*"},
	{ONE("'ollama_chat/qwen3:4b', api_base: os.environ/SLASHED, rpm: 1_000"),
		"*'${SLASHED}v1'*'rpm':1000*'qwen3:4b'*", "*"},
	{ONE("azure/d, api_base: 'https://h/', api_version: preview, base_model: azure/gpt-4o"),
		"*'https://h/openai/v1','timeouts'*'catalog_model':'gpt-4o'*", "*"},
	{ONE("bedrock/converse/x, aws_region_name: eu-west-1, aws_role_name: r"),
		"*'eu-west-1','identity':{'source':'aws','role_arn':'r'}}*'upstream_model':'x'*",
		"*2 changed: model: *identity.metadata*"},
	{ONE("bedrock/x, aws_role_name: os.environ/UNSET, aws_access_key_id: k, aws_secret_access_key: s"),
		"*'secret_access_key':'s','region':'us-west-2'}]}*",
		"*left out: aws_role_name: its variable is unset*"},
	{ONE("bedrock/x, aws_role_name: os.environ/UNSET"), "*'role_arn':'${UNSET}'*", "*"},
	{ONE("vertex_ai/gemini-x, vertex_project: 'example.com:p'"), "*'project':'example.com:p'*", "*"},
	{ONE("bedrock/x"), "*[{'region':'us-west-2','identity':{'source':'aws'}}]*", "*identity.metadata*"},
	{ONE("bedrock/x, aws_profile_name: p, aws_access_key_id: k, aws_secret_access_key: s"),
		"*[{'region':'us-west-2','identity':{'source':'aws','profile':'p'}}]*",
		"*left out: aws_access_key_id*"},
	{ONE("bedrock/x, aws_role_name: r, aws_external_id: e, aws_profile_name: p, aws_access_key_id: k, aws_secret_access_key: s"),
		"*'access_key_id':'k'*'role_arn':'r','external_id':'e'}*", "*left out: aws_profile_name*"},
	{ONE("bedrock/x, aws_role_name: r, aws_session_name: n, aws_web_identity_token: oidc/env_path/T"),
		"*'session_name':'n','token_file':'${T}'}*", "*understood: aws_web_identity_token*"},
	{ONE("bedrock/x, aws_role_name: r, aws_web_identity_token: oidc/github/a"), "*'role_arn':'r'}*",
		"*left out: aws_web_identity_token*"},
	{ONE("azure/d, api_base: 'https://h', tenant_id: t, client_id: c, client_secret: os.environ/S"),
		"*[{'identity':{'source':'azure','tenant_id':'t','client_id':'c','client_secret':'${S}'}}]*", "*"},
	{ONE("azure/d, api_base: 'https://h', api_key: k, client_id: c"), "*[{'api_key':'k'}]*",
		"*left out: client_id*"},
	{ONE("azure/d, api_base: 'https://h', azure_ad_token: oidc/file//run/t"), "*'token_file':'/run/t'*", "*"},
	{ONE("azure/d, api_base: 'https://h', azure_ad_token: hidden"), "*[{'identity':{'source':'azure'}}]*",
		"*left out: azure_ad_token*"},
	{ONE("vertex_ai/claude-x@1, vertex_project: p, vertex_location: eu, vertex_credentials: /k.json"),
		"*'vertex','project':'p','location':'eu'*{'source':'google','credentials_file':'/k.json'}*'claude-x@1'*",
		"*"},
	{ONE("vertex_ai/gemini/12, vertex_project: p, vertex_credentials: '{\"type\": 1}', api_base: 'https://h/v1/projects/p/x'"),
		"*'https://h/v1','project':'p','location':'us-central1'*'credentials_json'*'endpoints/12'*", "*"},
	{ONE("gemini-2.5-pro") ENTRY("o", "ollama/x") "litellm_settings: {vertex_project: p}",
		"*'project':'p'*{'name':'ollama','kind':'ollama','timeouts'*86400000}}]*",
		"*understood: vertex_project: providers.project*"},
	{ONE("o3, input_cost_per_token: '1.1e-7', output_cost_per_token: 0.00000029"), "*'input':0.11,'output':0.29}*",
		"*"},
	{ONE("o3, stop: END, timeout: 1.5, ssl_verify: no, extra_body: {a.b: [Off, 'on', 1e-3], n: 2}"),
		"*'head_ms':1500,'first_token_ms':1500,'idle_ms':1500,'total_ms':86400000*'insecure':true*'stop':['END'"
		"],'a.b':[false,'on',0.001]}*",
		"*left out: n:*"},
	{ONE("o3, timeout: 5") "litellm_settings: {request_timeout: 9, stream_timeout: 2}",
		"*'head_ms':5000,'first_token_ms':2000,'idle_ms':2000,'total_ms':86400000*", "*"},
	{ONE("o3, litellm_credential_name: c") "credential_list: [{credential_name: c, credential_values: {api_key: "
					       "k}}]",
		"*'api_key':'k'*", "*"},
	{ONE("o3") "environment_variables: {OPENAI_API_KEY: k, OTHER: x}", "*'api_key':'k'*", "*3 left out: OTHER*"},
	{ONE("o3, seed: 1, seed: 2, api_key:hidden: 1"), "*'seed':2*", "2 left out: seed*left out: api_key: there*"},
	{TWO("rpm: 6000", "rpm: 1500"), "*'weight':1000},{'provider':'openai-2'*'weight':250}*", "*"},
	{TWO("order: 2", "order: 1"), "*'weight':0},{'provider':'openai','upstream_model':'o3'}*",
		"*2 changed: order*"},
	{TWO("seed: 1, top_p: 1", "seed: 2, top_p: 1.0"), "*'defaults':{'top_p':1}*",
		"*2 left out: seed*3 left out: seed*"},
	{TWO("input_cost_per_token: 1e-6", "input_cost_per_token: 2e-6"),
		"*'price':{'input':1}},*'price':{'input':2}}]*", "*3 changed: input_cost*"},
	{ONE("o3") ENTRY("v", "vertex_ai/g") "router_settings: {fallbacks: [m: [v, m]]}", "*'upstream_model':'o3'}],*",
		"*3 left out: model_list: v,*4 left out: m: there is no model v*"},
	{ONE("o3") ENTRY(
		 "'*'", "'openai/*'") "router_settings: {fallbacks: ['*': [new]], model_group_alias: {a: {model: m}}}",
		"*'aliases':['a']*{'id':'new'*'upstream_model':'new'*'fallback_chain':['new']*", "*"},
	{ONE("'openai/*'"), "*", "2 left out: *wildcard*"},
	{"router_settings: {num_retries: 99, allowed_fails: 0, cooldown_time: 0}",
		"*'max_attempts':20*'consecutive_failures':1,'open_ms':1}*", "*"},
	{"litellm_settings: {max_budget: 2.5, budget_duration: 7d}", "*'weekly_usd':2.5*", "*"},
	{ONE("o3, tpm: 9"), "*'limits':{'tpm':9,'tpm_counts_cached':false}*", "*"},
	{ONE("o3") "router_settings: {default_litellm_params: {tpm: 9}}", "*'tpm':9,'tpm_counts_cached':false}*", "*"},
	{ONE("o3, tpm: 9, tpm_counts_cached_tokens: true"), "*'limits':{'tpm':9}*",
		"*understood: tpm_counts_cached_tokens*"},
	{"general_settings: {enforce_user_param: sure}", "*'required':true*", "*changed: enforce_user_param*"},
	{"general_settings: {enforce_user_param: no}", LAST, "*understood: enforce_user_param*"},
	{"general_settings: {max_file_size_mb: 2}", "*'max_file_bytes':2097152*", "*"},
	{"general_settings: {max_file_size_mb: 0}", LAST, "*left out: max_file_size_mb*"},
	{"litellm_settings: {timezone: Asia/Tokyo, tag_budget_config: {'a:b': {max_budget: 2, budget_duration: 1d}, 'a=b': {max_budget: 3, budget_duration: 1d}}}",
		"*'tag_budgets':[{'budget':{'daily_usd':2,'time_zone':'Asia/Tokyo'},'tag':'a=b'}]*",
		"*left out: max_budget*"},
	{"litellm_settings: {tag_budget_config: {a: {max_budget: lots, budget_duration: 1d}, b: {max_budget: 1, budget_duration: 2h}, c: 1}}",
		LAST, "*left out: max_budget: it has no equal*"},
	{ONE("o3, max_budget: 2, budget_duration: 1mo"), "*'models':[{'monthly_usd':2,'match':'m'}]*", "*"},
	{TWO("max_budget: 2, budget_duration: 1d", "rpm: 1"), LAST, "*left out: max_budget: *just these deployments*"},
	{ONE("o3, max_budget: 2, budget_duration: 1d") ENTRY("other/m", "o3"), LAST, "*left out: max_budget*"},
	{ONE("mistral/unknown, max_budget: 2, budget_duration: 1d"), LAST, "*left out: max_budget*"},
	{"model_list:\n" ENTRY("ai/a", "o3") ENTRY("ai/b",
		 "gpt-4o") "router_settings: {provider_budget_config: {openai: {budget_limit: 2, time_period: 1d}}}",
		"*'models':[{'daily_usd':2,'match':'ai/*'}]*", "*"},
	{ONE("o3") ENTRY("n",
		 "gpt-4o") "router_settings: {provider_budget_config: {openai: {budget_limit: 2, time_period: 1d}}}",
		LAST, "*left out: budget_limit*"},
	{"litellm_settings: {cache: True, cache_params: {ttl: 60}}", "*'cache_enabled':true,'ttl_seconds':60*", "*"},
	{"litellm_settings: {cache: True, cache_params: {mode: default_off}}", "*'cache_enabled':false*", "*"},
	{"general_settings: {allowed_ips: [10.0.0.1], user_header_name: X-User, max_end_user_budget: 3}",
		"*'allow_ips':['10.0.0.1']*'allow_ips'*'header':'X-User','budget':{'monthly_usd':3}*", "*"},
	{ONE("claude-x, cache_control_injection_points: [{location: message, role: system}]"),
		"*'prompt_cache':'auto'*", "*2 changed: cache_control_injection_points: models.prompt_cache*"},
	{ONE("claude-x") ENTRY(
		 "m", "azure_ai/claude-x, api_base: 'http://h', cache_control_injection_points: [{index: -1}]"),
		"*'provider':'azure_claude'*", "*"},
	{ONE("o3, additional_drop_params: [a]"), "*", "*left out: additional_drop_params: *unknown_fields*"},
	{ONE("infinity/r, api_base: 'http://h/rerank', input_cost_per_query: 0.002"),
		"*'openai_compatible','base_url':'http://h',*'upstream_model':'r'*'per_search':0.002*", "*"},
	{ONE("cohere/rerank-v3.5, input_cost_per_query: 0.002"), "*'per_search':0.002*", "*"},
	{ONE("perplexity/sonar, input_cost_per_query: 0.005"), "*'upstream_model':'sonar'}]*",
		"*left out: input_cost_per_query: only a reranker*"},
	{ONE("o3, cache_creation_input_token_cost_above_1hr: 1e-6, cache_read_input_audio_token_cost: 2e-6, "
	     "input_cost_per_image_token: 3e-6, output_cost_per_image_token: 4e-6"),
		"*'cache_write_1h':1,'cached_audio_input':2,'image_input':3,'image_output':4*", "*"},
	{"litellm_settings: {max_internal_user_budget: 3}", LAST, "*left out: max_internal_user_budget: *import*"},
	{"litellm_settings: {max_end_user_budget: 3}", "*'users':{'budget':{'monthly_usd':3},'from_body':true}*", "*"},
	{"litellm_settings: {timezone: Asia/Tokyo, max_budget: 5, max_end_user_budget: 3}",
		"*'monthly_usd':3,'time_zone':'Asia/Tokyo'*'monthly_usd':5,'time_zone':'Asia/Tokyo'*",
		"*1 understood: timezone*"},
	{"litellm_settings: {timezone: Asia/Tokyo}", LAST, "*1 left out: timezone: this file has no budget*"},
	{"litellm_settings: {timezone: Nowhere, max_budget: 5}", "*'budget':{'monthly_usd':5}*",
		"*1 left out: timezone: *no such zone*"},
	{"model_list: []\nguardrails: [{guardrail_name: g}]", "*", "2 left out: guardrails*"},
	{ONE("o3, rpm: '1,000'"), NULL, "2 error: rpm: *expected a number*"},
	{"model_list: [{model_name: m}]", NULL, "1 error: this entry is incomplete*"},
	{"model_list: {model_name: m}", NULL, "1 error: model_list is a map (expected a list)*"},
	{"include: [missing.yaml]", NULL, "1 error: missing.yaml cannot be read*"},
	{"include: loop.yaml", NULL, "*error: too many includes*"},
	{"model_list:\n" ENTRY("甲", "o3, api_key: k") ENTRY("乙", "gemini/g") ENTRY("Big (new)", "o3"),
		"*'id':'model-*'public_name':'乙'*'id':'Big-new'*'public_name':'Big (new)'*",
		"2 understood: model_name*"},
	{"model_list:\n" ENTRY("auto", "o3"), "*'routing':{'retries'*", "2 left out: model_name: *OPENAI_API_KEY*"},
	{"model_list:\n" ENTRY("auto", "o3") ENTRY("auto", "gemini/g"), "*'when':{'model':'auto'}*", "*"},
	{ONE("o3") "router_settings: {model_group_alias: {A b: m}}", "*'routing':{'retries'*", "*3 left out: A b*"},
	{ONE("o3") "router_settings: {model_group_alias: {a: m}, model_alias_map: {a: m}}", "*'aliases':['a']*", "*"},
	{ONE("azure/d, api_base: 'https://h/openai/deployments/other/chat/completions?api-version=2024-10-21&x=1'"),
		"*'https://h','api_version':'2024-10-21'*'upstream_model':'other'*", "*"},
	{ONE("azure/d, api_base: os.environ/WHOLE, api_version: '1'"),
		"*'https://h','api_version':'1'*'upstream_model':'prod'*", "*"},
	{ONE("command-r, api_base: 'https://h/cohere/v2/chat'"), "*'https://h/cohere/v2'*", "*"},
	{ONE("openai/x, api_base: 'https://h/v1/chatbot'"), "*'https://h/v1/chatbot'*", "*"},
	{ONE("fireworks_ai/x"), "*'upstream_model':'accounts/fireworks/models/x'*", "*"},
	{ONE("fireworks_ai/x-fast"), "*'upstream_model':'accounts/fireworks/routers/x-fast'*", "*"},
	{ONE("fireworks_ai/accounts/me/models/x"), "*'upstream_model':'accounts/me/models/x'*", "*"},
	{ONE("o3, extra_headers: {USER-AGENT: a, Api-Key: b, Cost: c}"), "*'headers':{'Cost':'c'}*",
		"*left out: USER-AGENT*left out: Api-Key*"},
	{ONE("ollama/x, extra_headers: {Authorization: Basic a}"), "*'Authorization':'Basic a'*", "*"},
	{"model_list:\n" ENTRY("'*'", "'*', api_key: k"), "*", "2 left out: *an entry for each provider*"},
	{"model_list:\n" ENTRY("'*'", "'*', seed: 1"), "*'models':[{'id':'gemini/*'*'defaults':{'seed':1}}]*",
		"*2 understood: seed*"},
	{"model_list:\n" ENTRY("'claude-*'", "o3") ENTRY("b", "o3") "router_settings: {fallbacks: [claude-x: [b]]}",
		"*'id':'claude-any'*'public_name':'claude-*','fallback':['b']*", "*"},
	{ONE("o3, timeout: 1e6, stream_timeout: 0"), "*'head_ms':86400000,'first_token_ms':86400000*",
		"*changed: timeout*changed: stream_timeout*"},
	{ONE("openai/gpt-4o, api_base: 'http://h'") BUDGET, "*'catalog_provider':'openai'}]*",
		"*2 understood: model:*"},
	{ONE("deepseek/deepseek-chat, api_base: 'http://h'"), "*'kind':'deepseek','base_url':'http://h'*", "*"},
	{ONE("zai/glm-4.6") BUDGET, "*'kind':'zai','timeouts'*'${ZAI_API_KEY}'*", "*2 understood: model:*"},
	{ONE("dashscope/qwen-plus") BUDGET, "*'kind':'dashscope','base_url':'https://dashscope.aliyuncs.com/*",
		"*2 understood: model:*"},
	{ONE("azure_ai/claude-opus-4-7, api_base: 'https://h/anthropic/v1/messages'") BUDGET,
		"*'kind':'anthropic','base_url':'https://h/anthropic/v1'*'${AZURE_AI_API_KEY}'*",
		"*2 understood: model:*"},
	{ONE("azure_ai/claude-x, api_version: v, tenant_id: t, client_id: c, client_secret: s"),
		"*'${AZURE_AI_API_BASE}/anthropic/v1'*'source':'azure'*", "*left out: api_version*"},
	{ONE("azure_ai/grok-4, api_base: 'https://h/models'") "litellm_settings: {cost_discount_config: {azure_ai: 0.1}}",
		"*'kind':'azure','base_url':'https://h/openai/v1'*'discount_percent':10*", "*"},
	{ONE("azure_ai/x, api_base: 'https://x.eastus.models.ai.azure.com'"), "*", "2 left out: *openai/MODEL*"},
	{ONE("azure_ai/x, api_base: '<yours>'"), "*", "2 left out: *no URL*"},
	{ONE("bedrock_mantle/openai.gpt-5.5, api_base: 'https://bedrock-mantle.eu-west-1.api.aws/openai/v1'") BUDGET,
		"*'bedrock_mantle','base_url':'https://bedrock-mantle.eu-west-1.api.aws',*'region':'eu-west-1'*", "*"},
	{ONE("bedrock/mantle/anthropic.claude-x, api_key: k"),
		"*'kind':'bedrock_mantle'*'us-east-1'*'upstream_model':'anthropic.claude-x'*", "*"},
	{ONE("bedrock/claude_platform/claude-x, workspace_id: w, aws_role_name: r"),
		"*'kind':'anthropic_aws'*'anthropic-workspace-id':'w'*'role_arn':'r'*'upstream_model':'claude-x'*",
		"*"},
	{ONE("scaleway/org/x, api_base: 'http://h/v1', api_key: k") BUDGET,
		"*'name':'scaleway','kind':'openai_compatible'*'upstream_model':'org/x'}]*", "*budget refuses*"},
	{ONE("meta/x, custom_llm_provider: nebius, api_base: 'http://h/v1', api_key: k"),
		"*'name':'nebius'*'upstream_model':'meta/x'*", "*"},
	{ONE("scaleway/x, api_key: k"), "*", "2 left out: *needs api_base and api_key*"},
	{ONE("sagemaker/x, api_base: 'http://h', api_key: k"), "*", "2 left out: *serves sagemaker/x*"},
	{ONE("hosted_vllm/x"), "*'kind':'vllm','base_url':'${HOSTED_VLLM_API_BASE}'*", "*"},
	{ONE("llamafile/x, api_base: 'http://h'") BUDGET, "*'kind':'llamacpp','base_url':'http://h/v1'*'input':0*",
		"*"},
	{ONE("openai/mine, api_base: 'http://h'"), "*'upstream_model':'mine'}]*", "*2 understood: model:*"},
	{ONE("openai/mine, api_base: 'http://h'") BUDGET, "*'price':{'input':0,'output':0}*",
		"*2 changed: model: *is free*"},
	{ONE("'ollama/*'") ENTRY("'o/*'", "'ollama/*'") BUDGET, "*'price':{'input':0,'output':0}*",
		"*3 changed: model: *is free*"},
	{ONE("groq/unheard-of") BUDGET, "*'upstream_model':'unheard-of'}]*", "*2 changed: model: *budget refuses*"},
	{ONE("ollama/x") ENTRY("m", "o3") BUDGET, "*'upstream_model':'o3'}]}]*", "*2 changed: model: *budget refuses*"},
	{ONE("claude-x") "litellm_settings: {drop_params: True}", "*'drop_logprobs':true*", "*changed: drop_params*"},
	{ONE("o3, rpm: 1, max_output_tokens: 9") "router_settings: {cooldown_time: 5, cache_responses: true}", "*",
		"*changed: rpm*changed: max_output_tokens*changed: cooldown_time*changed: cache_responses*"},
	{CACHES("aembedding"), "*'exclude_models':['m']*", "*changed: supported_call_types*"},
	{CACHES("acompletion"), "*'exclude_models':['e']*", "*"},
	{ONE("o3, api_key: '${b}', stop: ['a$${c} ${']"), "*'api_key':'$${b}'}]}]*'stop':['a$$${c} $${']*", "*"},
	{ONE("os.environ/DOLLAR"), "*'upstream_model':'gpt-$${b}'*", "*"},
#ifdef CONFIG_MCP_GATEWAY
	{SERVER("transport: http, timeout: 1.5, mcp_info: {mcp_server_cost_info: {default_cost_per_query: 0.01}}"),
		"*'projects':[{'id':'tools','kind':'mcp','servers':[{'name':'wiki','url':'http://h/mcp','prefix':'wiki-',"
		"'timeout_ms':1500,'price':{'per_call_usd':0.01},'needs_grant':true}]}]*",
		"*changed: url: *at /mcp/tools*"},
	{SERVER("alias: w, allowed_tools: [a, w-b], disallowed_tools: [c], access_groups: [g]"),
		"*'prefix':'w-','tools':['a','w-b','b'],'needs_grant':true}*", "*left out: access_groups*"},
	{SERVER("") "litellm_settings: {mcp_aliases: {short: wiki}}", "*'prefix':'short-'*", "*2 understood: short*"},
	{SERVER("auth_type: bearer_token, auth_value: os.environ/SLASHED, static_headers: {A: os.environ/UNSET, Host: h}"),
		"*'headers':{'Authorization':'Bearer ${SLASHED}','A':'${UNSET:-}'}*", "*left out: Host*"},
	{SERVER("auth_type: token, auth_value: os.environ/T") "environment_variables: {T: t}", "*:'token t'}*", "*"},
	{SERVER("auth_type: bearer_token, authentication_token: bearer t"), "*'Authorization':'bearer t'*", "*"},
	{SERVER("auth_type: api_key, auth_value: k, static_headers: {x-api-key: l}"), "*'headers':{'x-api-key':'l'}*",
		"*left out: auth_value*"},
	{SERVER("auth_type: basic, auth_value: 'user:pass'"), "*'Basic dXNlcjpwYXNz'*", "*"},
	{SERVER("auth_type: oauth2, oauth2_flow: client_credentials, token_url: 'http://h/t', client_id: i, "
		"client_secret: s, scopes: [a, b]"),
		"*'identity':{'source':'oauth2','token_url':'http://h/t','client_id':'i','client_secret':'s','scope':'a b'}*",
		"*"},
	NO_SERVER("transport: stdio, command: npx", "the gateway starts no stdio server*"),
	NO_SERVER("transport: sse", "*not SSE*"),
	NO_SERVER("disallowed_tools: [delete]", "disallowed_tools cannot*"),
	NO_SERVER("allowed_tools: a", "*not a list*"),
	NO_SERVER("allowed_params: {a: [b]}", "allowed_params*"),
	{SERVER("auth_type: oauth2, authorization_url: 'http://h/a', token_url: 'http://h/t', client_id: i, "
		"client_secret: s, scopes: [a]"),
		"*{'source':'user_oauth','client_id':'i','client_secret':'s','scope':'a'}*",
		"*changed: auth_type: */oauth/servers/tools/wiki/callback*"},
	{SERVER("auth_type: oauth2"), "*{'source':'user_oauth'}*", "*"},
	NO_SERVER("auth_type: oauth2, client_secret: s", "*without a client_id*"),
	NO_SERVER("auth_type: oauth2, client_id: i, token_url: 'http://h/t'", "it needs oauth2_flow*"),
	NO_SERVER("auth_type: oauth2_token_exchange", "token_exchange*"),
	NO_SERVER("auth_type: aws_sigv4", "its auth_type*"),
	NO_SERVER("auth_type: basic, auth_value: os.environ/SLASHED", "a variable*"),
	{SERVER("allow_all_keys: true"), "*'prefix':'wiki-'}*", "*understood: allow_all_keys*"},
	{SERVER("allow_all_keys: false"), "*'endpoints':['*','tools/*']*'needs_grant':true*", "*"},
	{SERVER("static_headers: {A: os.environ/LINES}"), "*'wiki-','needs_grant'*", "*left out: A*"},
	NO_SERVER("allow_all_keys: true, available_on_public_internet: false", "available_on*"),
	NO_SERVER("auth_type: oauth2, oauth2_flow: client_credentials, token_url: 'http://h/t', client_id: i, "
		  "client_secret: s, scopes: [os.environ/UNSET]",
		"*its variable is not set*"),
	NO_SERVER("mcp_info: {mcp_server_cost_info: {default_cost_per_query: free}}", "its default_cost*"),
	NO_SERVER("timeout: [1]", "its timeout*"),
	NO_SERVER("timeout: 0", "its timeout*"),
	{"mcp_servers: {wiki: {url: os.environ/UNSET}}", LAST, "*left out: wiki: its url*"},
#endif
	{"models: []", NULL, "0 error: this is not a LiteLLM*"},
};

static char *variable(const char *name)
{
	if (strcmp(name, "DOLLAR") == 0)
		return "gpt-${b}";
	if (strcmp(name, "LINES") == 0)
		return "a\nb";
	if (strcmp(name, "WHOLE") == 0)
		return "https://h/openai/deployments/prod";
	return strcmp(name, "SLASHED") == 0 || strcmp(name, "GOOGLE_API_KEY") == 0 ? "http://h/" : NULL;
}

static const char *any_variable(void *, const char *)
{
	return "http://long-enough.invalid/";
}

static int read_file(const char *path, char **data, size_t *size)
{
	if (strcmp(path, "loop.yaml") != 0)
		return -ENOENT;
	*size = (size_t)asprintf(data, "include: %s", path);
	return 0;
}

static void list(void *file, struct adapt_place place, enum adapt_verdict verdict, const char *message)
{
	fprintf(file, "%u %s: %s\n", place.line, adapt_verdict_names[verdict], message);
}

static void refuse(void *yaml, unsigned line, unsigned column, const char *message)
{
	fail_msg("%u:%u: %s\n%s", line, column, message, (const char *)yaml);
}

static void expect_match(const char *glob, const char *text)
{
	if (!glob_match(glob, slice_of_string(text)))
		fail_msg("%s does not match\n%s", glob, text);
}

static void expect_result(struct adaptation *result, const char *glob)
{
	struct config_source source = {.yaml = result->yaml, .lookup = any_variable};
	struct config_report errors;
	char *json;

	settings_free(settings_parse_source(&source, NULL, refuse, NULL, (void *)result->yaml.data));
	source.verbatim = true;
	config_report_init(&errors, &result->memory);
	json = config_print_json(config_parse(&source, &result->memory, &errors), &result->memory);
	for (char *quote = json; (quote = strchr(quote, '"'));)
		*quote = '\'';
	expect_match(glob, json);
}

static void translates_examples(void **)
{
	for (const struct example *e = examples; e < examples + countof(examples); e++) {
		char listed[8192] = "";
		FILE *file = fmemopen(listed, sizeof(listed), "w");
		const struct adapt_options options = {.path = "config.yaml",
			.read_file = read_file,
			.variable = variable,
			.tell = list,
			.context = file};
		struct adaptation result;
		bool good = adapt(slice_of_string(e->yaml), &options, &result);

		fclose(file);
		expect_match(e->listed, listed);
		assert_int_equal(good, e->result != NULL);
		if (good && (CONFIG(TLS) || !strstr(e->yaml, "ssl_verify")))
			expect_result(&result, e->result);
		config_memory_fini(&result.memory);
	}
}

static void every_kind_has_a_prefix(void **)
{
	for (const struct provider_kind *kind = provider_kinds; kind->name; kind++) {
		bool is_any = strcmp(kind->name, "openai_compatible") == 0;
		const struct service *service = service_of_prefix(is_any ? "openai_like" : kind->name);

		if (!service || strcmp(service->kind, kind->name) != 0)
			fail_msg("no prefix of a LiteLLM file leads to the kind %s", kind->name);
	}
}

static void leaves_our_own_files_alone(void **)
{
	assert_true(adapt_recognizes(SLICE("{\"model_list\": []}")));
	assert_false(adapt_recognizes(SLICE("# was model_list\nmodels: [{id: include}]")));
	assert_false(adapt_recognizes(SLICE("admin: {}\ninclude: [other.yaml]")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(translates_examples),
		cmocka_unit_test(every_kind_has_a_prefix), cmocka_unit_test(leaves_our_own_files_alone)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
