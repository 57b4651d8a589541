# Fuzz targets: each NAME_fuzz.c is a program with libFuzzer's entry point, LLVMFuzzerTestOneInput(). Three ways to
# build them:
#
#   libFuzzer   make fuzz TARGET=json SECONDS=600, with clang, in B/fuzz-clang: grows a corpus in B/fuzz/json/corpus and
#               leaves what fails in B/fuzz/json/ as crash-*, timeout-*, leak-*. JOBS=2 runs two processes.
#   replay      B/fuzz-gcc/fuzz/json_fuzz FILE..., with gcc and fuzz/replay_main.c, which gives it files or folders of
#               files.
#   AFL++       make B=build/afl debug_defconfig, then make B=build/afl CC=afl-clang-fast CXX=afl-clang-fast++ FUZZER=y
#               fuzz-programs, then afl-fuzz -i fuzz/corpus/json -o DIRECTORY build/afl/fuzz/json_fuzz.
#
# All are built with ASan and UBSan. fuzz/corpus/NAME/ holds selected inputs, each for a path of its own, and every
# input that once failed (find-*); fuzz/dictionary/NAME holds words for libFuzzer and AFL++. `make fuzz-smoke`, which
# the gate runs with a number of inputs, replays the corpora under gcc and, with clang, fuzzes each target.
#
# A new target is a file here, a line below and at least one input in its corpus. One for files of route/serve/ links
# just those, with the shard and the requests of fixture.h.
fuzz-y += http_request_fuzz.o http_response_fuzz.o chunked_fuzz.o sse_fuzz.o websocket_fuzz.o
fuzz-y += escrow_fuzz.o mcp_fuzz.o mcp_list_fuzz.o mcp_state_fuzz.o
fuzz-y += http_path_fuzz.o multipart_fuzz.o proxy_fuzz.o sound_file_fuzz.o
fuzz-y += gossip_fuzz.o quota_fuzz.o runs_fuzz.o
fuzz-y += event_stream_fuzz.o
fuzz-y += cluster_frames_fuzz.o cache_remote_fuzz.o
fuzz-y += json_fuzz.o json_shape_fuzz.o openai_fuzz.o embeddings_fuzz.o repair_fuzz.o
fuzz-y += cache_fuzz.o chat_fuzz.o gemini_fuzz.o interactions_fuzz.o
fuzz-$(CONFIG_HYPERSCAN) += guardrails_fuzz.o
fuzz-y += config_fuzz.o editor_fuzz.o genai_prices_fuzz.o litellm_fuzz.o traceparent_fuzz.o
fuzz-y += litellm_import_fuzz.o scim_fuzz.o
fuzz-y += receipt_fuzz.o journal_fuzz.o rows_fuzz.o tenant_fuzz.o object_fuzz.o what_if_fuzz.o
fuzz-y += caller_fuzz.o endpoint_fuzz.o semantic_fuzz.o token_exchange_fuzz.o
fuzz-y += batch_upload_fuzz.o batch_result_fuzz.o config_patch_fuzz.o mcp_exchange_fuzz.o route_headers_fuzz.o
fuzz-y += socket_turn_fuzz.o websocket_handshake_fuzz.o
fuzz-y += account_discovery_fuzz.o content_coding_fuzz.o history_rows_fuzz.o
fuzz-$(CONFIG_HYPERSCAN) += realtime_fuzz.o
fuzz-tls-$(CONFIG_TLS) := tls_hello_fuzz.o tls_identity_fuzz.o tls_session_fuzz.o token_fuzz.o
fuzz-y += $(fuzz-tls-y)
fuzz-y += replay_main.o json_reference.o fixture.o

# The rooms of route/ that targets may link. The others are not compiled for them, since sanitizers make compiling slow.
fuzzed_rooms := types providers settings cluster metering routing control/tenancy control/endpoints content/semantic \
	content/memo content/guardrails content/cache provider_auth oidc control/snapshot control/access

$B/fuzz/account_discovery_fuzz: $(addprefix $B/route/serve/accounts/,discovery.o grant.o scope.o)
$B/fuzz/history_rows_fuzz: $B/route/outputs/sinks/history_rows.o
$B/fuzz/caller_fuzz: $B/route/control/access/client_address.o
$B/fuzz/cluster_frames_fuzz: $B/route/cluster/connection.o
$B/fuzz/cache_remote_fuzz: $B/route/content/stored/wire.o
$B/fuzz/editor_fuzz: $B/tools/tollgate/editor/secrets.o $B/tools/tollgate/editor/diff.o
$B/fuzz/what_if_fuzz: $B/route/admin/what_if/posted.o
$B/fuzz/object_fuzz: $B/route/admin/fanout/part_message.o $B/route/admin/fanout/sum_row.o
$B/fuzz/mcp_list_fuzz: $B/route/serve/mcp_servers/list.o
$B/fuzz/mcp_state_fuzz: $B/route/serve/mcp/envelope.o $B/route/serve/mcp/seal.o
$B/fuzz/json_fuzz: $B/fuzz/json_reference.o
$B/fuzz/tls_session_fuzz: $B/tls/tests/authority.o
$B/fuzz/traceparent_fuzz: $B/route/outputs/telemetry/trace_context.o
$B/fuzz/config_patch_fuzz: $(addprefix $B/tools/tollgate/editor/,edit.o patch.o yaml_patch.o) \
	$B/route/admin/recommendations/change.o

# The fixture, and these files of route/serve/.
with_fixture = $B/fuzz/fixture.o $(1:%=$B/route/serve/%.o)

$B/fuzz/batch_upload_fuzz: $(call with_fixture,$(addprefix batches/,intake upload lines envelope splitter job_record))
$B/fuzz/batch_result_fuzz: $(call with_fixture,$(addprefix batches/,result batch_status job_record)) \
	$B/route/content/provider_objects/provider_object.o
$B/fuzz/mcp_exchange_fuzz: $(call with_fixture,$(addprefix mcp_servers/,exchange handshake transfer notification sessions \
	registry list channel) $(addprefix upstream/,cause token upstream))
$B/fuzz/realtime_fuzz: $(call with_fixture,$(addprefix realtime/,client_events provider_events edit guard part model) \
	call/guard_start call/guard_work)
$B/fuzz/route_headers_fuzz: $(call with_fixture,proxy/headers call/limit_headers request/challenge) \
	$B/route/control/access/client_address.o $B/route/outputs/telemetry/trace_context.o
$B/fuzz/socket_turn_fuzz: $(call with_fixture,$(addprefix websocket/,turn turn_body turn_answer history))
