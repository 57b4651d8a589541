/*
 * The request to the provider. Where it speaks the client's dialect, the body is edited and never rebuilt: untouched
 * slices and small patches. Else it is read as a chat and written anew. Either way a chat is fitted to its model.
 */
#include "route/serve/attempt/internal.h"

#include "proto/llm/bedrock/invoke.h"
#include "proto/llm/chat/signature.h"
#include "proto/llm/fit/fit.h"
#include "proto/llm/fit/stops.h"
#include "proto/llm/gemini/client.h"
#include "proto/llm/responses/responses.h"
#include "route/serve/attempt/bedrock.h"
#include "route/serve/attempt/client_headers.h"
#include "route/serve/attempt/defaults.h"
#include "route/serve/attempt/kept_tier.h"
#include "route/serve/attempt/refused_reasoning.h"
#include "route/serve/attempt/token.h"
#include "route/serve/attempt/trace.h"
#include "route/serve/attempt/unknown_fields.h"
#include "route/serve/attempt/upload.h"
#include "route/providers/dialects/upstream.h"

#include <assert.h>
#include <errno.h>

enum { DROPPED_BYTES = 256, GROWTHS_MAX = 5 };

static struct slice quoted(const struct attempt *attempt, const char *name, struct slice prepared)
{
	return prepared.data ? prepared : arena_quote(&attempt->request->arena, slice_of_string(name));
}

static uint32_t lowest_limit(const struct attempt *attempt, uint32_t model_most)
{
	uint64_t cap = attempt->options.output_cap_tokens;

	return model_most && model_most < cap ? model_most : (uint32_t)cap;
}

static const struct provider_kind *kind_of(const struct attempt *attempt)
{
	return provider_kind_of(attempt->candidate->provider, attempt->candidate->deployment);
}

/* A Messages request that is not translated keeps the API version and the betas that it was written for. */
static bool keeps_anthropic_headers(const struct attempt *attempt)
{
	return (attempt->payload->api == API_MESSAGES || attempt->payload->api == API_COUNT_TOKENS) &&
	       !dialect_translates(attempt->request->dialect, attempt->candidate->dialect);
}

static void take_client_version(const struct attempt *attempt, struct chat_target *target)
{
	struct slice version = request_header(attempt->request, SLICE("anthropic-version"));

	if (version.size && keeps_anthropic_headers(attempt))
		target->body_version = kind_of(attempt)->body_version(version);
}

static inline struct chat_target target_of(const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	struct chat_target target = dialect_target(candidate->model, candidate->deployment, candidate->provider);

	target.without_stream_options = attempt->left_out & OPTION_STREAM_OPTIONS;
	target.withholds_metadata = attempt->request->settings->http.litellm_user_headers;
	if (attempt->left_out & OPTION_SEALED_REASONING) /* only a model that does not reason refuses it */
		target.reasoning = false;
	if (attempt->left_out & OPTION_EFFORT)
		target.traits.thinking = THINKING_NEVER;
	if (attempt->left_out & OPTION_SAMPLING) {
		target.sampling = false;
		target.one_limit_name |= target.max_completion_tokens;
	}
	if (candidate->dialect->chat == &chat_gemini)
		target.traits.max_output_tokens = long_answer_most_tokens(attempt, target.traits.max_output_tokens);
	if (attempt->options.output_cap_tokens) /* fitting lowers a limit to it, and a budget of thinking below that */
		target.traits.max_output_tokens = lowest_limit(attempt, target.traits.max_output_tokens);
	if (candidate->provider->kind->effort_since_version)
		target.old_version = provider_lacks_effort(candidate->provider, candidate->credential);
	if (target.body_version.data)
		take_client_version(attempt, &target);
	return target;
}

/* OpenAI and Anthropic make random ids, and refer to them in stored responses and in verdicts. */
static bool may_repeat_call_ids(const struct attempt *attempt, enum model_vendor vendor)
{
	if (attempt->candidate->dialect->chat == &chat_responses)
		return false;
	return (vendor != VENDOR_OPENAI && vendor != VENDOR_ANTHROPIC) || kind_of(attempt)->rules->is_proxy;
}

static const struct fit_rules *rules_of(const struct attempt *attempt)
{
	const struct dialect *dialect = attempt->candidate->dialect;

	if (dialect == &dialect_bedrock_invoke)
		return &fit_anthropic;
	return dialect->chat == &chat_responses ? &fit_responses : kind_of(attempt)->rules;
}

static bool translation_keeps_tier(const struct payload *payload, const struct candidate *candidate)
{
	if (!payload_keeps_tier(payload, candidate))
		return false;
	return !candidate->most_nusd || budget_keeps_tier(payload, candidate,
						way_tier_of(chat_member_text(payload->json, 0, SLICE("service_tier"))));
}

static uint8_t refused_extras(const struct attempt *attempt)
{
	return (attempt->left_out & OPTION_PROMPT_CACHE ? FIT_EXTRA_MARKS : 0) |
	       (attempt->left_out & OPTION_EARLIER_REASONING ? FIT_EXTRA_REASONING : 0) |
	       (attempt->left_out & OPTION_THINKING_SWITCH ? FIT_EXTRA_SWITCH : 0) |
	       (attempt->left_out & OPTION_SPARE_SEARCH ? FIT_EXTRA_SEARCH : 0);
}

static uint32_t lacked_media(const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	const struct payload *payload = attempt->payload;
	uint32_t media = (attempt->left_out & OPTION_TOOL_IMAGES ? CHAT_VISION : 0) |
			 (attempt->left_out & OPTION_TOOL_FILES ? CHAT_FILES : 0);

	if (payload->without_media)
		media |= ~dialect_has(candidate->dialect, candidate->model, payload_must_translate(payload, candidate));
	return media & (CHAT_VISION | CHAT_FILES);
}

/* Prepares the fitting. payload->chat is set whenever the model lists capabilities or the dialects differ. */
static struct fit fit_of(const struct attempt *attempt, struct chat_target *target)
{
	const struct candidate *candidate = attempt->candidate;
	const struct payload *payload = attempt->payload;

	if (payload->chat && payload->chat->format != CHAT_FORMAT_TEXT)
		target->lacks_formats = dialect_lacks_formats(candidate->dialect, candidate->model);
	if (target->traits.lacks_native_schema)
		target->lacks_formats |= CHAT_JSON_SCHEMA;
	return (struct fit){
		.rules = rules_of(attempt),
		.target = target,
		.json = payload->json,
		.arena = &attempt->request->arena,
		.provider = candidate->provider->name,
		.without_signatures = payload->without_signatures,
		.refuses_agent_messages = candidate->dialect->refuses_agent_messages,
		.lists_call_ids = may_repeat_call_ids(attempt, target->traits.vendor),
		.in_own_api = !dialect_translates(attempt->request->dialect, candidate->dialect),
		.keeps_way = dialect_translates(attempt->request->dialect, candidate->dialect)
				     ? translation_keeps_tier(payload, candidate)
				     : !candidate->dialect->fields,
		.refused_extras = attempt->left_out ? refused_extras(attempt) : 0,
		.lacks_media = payload->without_media || attempt->left_out ? lacked_media(attempt) : 0,
		.conversation = attempt->left_out & OPTION_PROMPT_CACHE ? 0 : attempt->options.conversation,
	};
}

/* Changes can be undone only in a response that the gateway writes, so they force a translation. */
static void keep_changes(struct attempt *attempt, const struct fit *fit)
{
	attempt->changes = fit->changes;
	attempt->translates |= fit->changes != NULL;
}

/* Whether the model is known to take the effort "none" as no reasoning at all. Gemini 3 takes it as a little. */
static bool can_stop_reasoning(const struct attempt *attempt)
{
	const struct model_traits *traits = &attempt->candidate->deployment->traits;
	const struct chat_dialect *chat = attempt->candidate->dialect->chat;

	if (traits->always_thinks)
		return false;
	if (chat == &chat_gemini)
		return traits->thinking == THINKING_BY_BUDGET;
	return (chat == &chat_openai || chat == &chat_responses) && traits->efforts & EFFORT_NONE;
}

/* `fitted` has the options that are sent; NULL: the request has none that fitting reads. */
static void note_reasoning(struct attempt *attempt, const struct chat *fitted)
{
	attempt->notes.reasoning_off =
		fitted && slice_equal(fitted->effort, SLICE("none")) && can_stop_reasoning(attempt);
}

/* The output cap, lowered to the model's maximum, since the provider might refuse more. */
static uint64_t output_cap_tokens(const struct attempt *attempt)
{
	uint64_t cap = defaults_output_cap_tokens(attempt), most = attempt->candidate->model->max_output_tokens;

	return most && cap > most ? most : cap;
}

/* ---- written anew ---- */

static bool passes_to_gemini(const struct attempt *attempt)
{
	return attempt->request->dialect == &dialect_gemini && attempt->candidate->dialect->chat == &chat_gemini &&
	       attempt->payload->api != API_EMBEDDINGS && !attempt->options.continues;
}

static int write_for_gemini(
	const struct attempt *attempt, struct chat *notes, const struct chat_target *target, struct text *body)
{
	const struct payload *payload = attempt->payload;
	struct gemini_passing passing = {
		.target = target, .without_signatures = payload->without_signatures, .notes = notes};

	passing.to_vertex = attempt->candidate->dialect != &dialect_gemini;
	if (payload->api == API_GEMINI)
		passing.default_tokens = output_cap_tokens(attempt);
	else
		passing.purpose = passing.to_vertex ? GEMINI_TO_COUNT_AT_VERTEX : GEMINI_TO_COUNT;
	gemini_write_passing(payload->json, &passing, body);
	return 0;
}

/* Starts with a quarter more room than the client's body. Many tiny parts or escaped arguments can need more. */
static int write_growing(
	struct attempt *attempt, struct chat *chat, const struct chat_target *target, struct text *body)
{
	struct payload *payload = attempt->payload;
	size_t capacity = payload->body.size + payload->body.size / 4 + 4096;
	int err;

	for (unsigned tries = 0; tries < GROWTHS_MAX; tries++, capacity *= 2) {
		*body = arena_text(&attempt->request->arena, capacity);
		if (body->full)
			break;
		if (attempt->vectors)
			err = vectors_write_request(attempt, chat, body);
		else if (passes_to_gemini(attempt))
			err = write_for_gemini(attempt, chat, target, body);
		else
			err = attempt->candidate->dialect->chat->write_request(chat, target, body, &payload->problem);
		if (err || !body->full)
			return err;
	}
	return -ENOMEM;
}

/* `target` is NULL for embeddings. */
static int write_anew(struct attempt *attempt, struct chat *chat, const struct chat_target *target)
{
	struct text dropped = arena_text(&attempt->request->arena, DROPPED_BYTES), body;
	int err = write_growing(attempt, chat, target, &body);

	if (err)
		return err;
	chat_print_dropped(chat, &dropped);
	attempt->dropped = text_slice(&dropped);
	attempt->body[0] = iovec_of(text_slice(&body));
	attempt->http.body_count = 1;
	return 0;
}

static void ask_for_streamed_arguments(struct attempt *attempt, struct chat *chat, struct chat_target *target)
{
	if (attempt->left_out & OPTION_STREAMED_ARGUMENTS)
		chat_drop(chat, SLICE(BETA_STREAMED_ARGUMENTS));
	else
		attempt->notes.streams_arguments = target->streams_arguments = true;
}

/* Whether the gateway has to cut the answer. A line of a batch has no sink, and its result is not edited. */
static bool lacks_stops(const struct attempt *attempt, const struct chat *sent)
{
	return chat_has_dropped(sent, SLICE("stop")) && attempt->options.sink;
}

static int translate_chat(struct attempt *attempt)
{
	struct chat *chat = payload_take_chat(attempt->payload);
	struct chat_target target = target_of(attempt);
	struct fit fit = fit_of(attempt, &target);
	struct fit_stops *stops = NULL;
	int err;

	if (!chat)
		return attempt->payload->chat_error;
	if (chat->stop_count && !(stops = fit_stops_of(chat, fit.arena))) /* fitting and writing may drop them */
		return -ENOMEM;
	if (attempt->options.continues && continuation_edit_chat(attempt, chat) < 0)
		return -ENOMEM;
	target.takes_spare_search = payload_sends_search(attempt->payload, attempt->candidate);
	attempt->notes.may_search = target.takes_spare_search && !chat->from_messages;
	if (!chat->max_tokens)
		chat->max_tokens = (int64_t)output_cap_tokens(attempt);
	fit.answers_anew = attempt->payload->ends_in_history && target.traits.vendor != VENDOR_OPENAI;
	err = fit_chat(&fit, chat, &attempt->payload->problem);
	if (err)
		return err;
	attempt->payload->used_call_ids = text_slice(&fit.call_ids);
	attempt->notes.uses_prompt_cache = fit.uses_prompt_cache;
	attempt->notes.extras = fit.sent_extras;
	attempt->whole.limit_tokens = (uint64_t)chat->max_tokens;
	note_reasoning(attempt, chat);
	if (attempt->candidate->dialect == &dialect_bedrock && bedrock_streams_arguments(attempt))
		ask_for_streamed_arguments(attempt, chat, &target);
	err = write_anew(attempt, chat, &target);
	if (!err && stops && lacks_stops(attempt, chat))
		err = fit_enforce_stops(&fit, stops);
	keep_changes(attempt, &fit);
	if (!err && attempt->options.text_limit.client_text_bytes)
		text_limit_measure_translation(attempt, chat);
	return err;
}

/* ---- edited ---- */

/* Renames, drops or reshapes the fields that this provider defines differently. */
static int edit_fields(struct attempt *attempt, struct json_edits *edits)
{
	const struct payload *payload = attempt->payload;
	struct arena *arena = &attempt->request->arena;
	struct text dropped = arena_text(arena, DROPPED_BYTES);
	int err;

	if (dropped.full)
		return -ENOMEM;
	err = dialect_edit_fields(
		attempt->candidate->dialect->fields, payload->api, payload->json, arena, edits, &dropped);
	attempt->dropped = text_slice(&dropped);
	return err;
}

static int add_dropped(struct attempt *attempt, const struct chat *chat)
{
	struct text dropped = arena_text(&attempt->request->arena, attempt->dropped.size + DROPPED_BYTES);

	text_append(&dropped, attempt->dropped, dropped.size ? "," : "");
	chat_print_dropped(chat, &dropped);
	attempt->dropped = text_slice(&dropped);
	return dropped.full ? -ENOMEM : 0;
}

/* Planning has not checked that the neutral form can hold all of a request that passes. Sets payload->problem. */
static int check_own_chat(struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	struct payload *payload = attempt->payload;
	uint32_t has = dialect_has(candidate->dialect, candidate->model, true);

	if (!payload_chat(payload))
		return payload->chat_error;
	return chat_check(payload->chat, has | lacked_media(attempt), &payload->problem);
}

static int refuse_format(struct payload *payload)
{
	return chat_refuse(&payload->problem, SLICE("unsupported_feature"),
		SLICE("This model cannot enforce the schema of 'output_config.format', and no tool can stand in for it "
		      "beside the provider's own tools or options. Leave those out, or choose a later model."),
		SLICE("output_config"));
}

/* Fits a passthrough request by edits. Returns what fit_passthrough() does. */
static int fit_edits(struct attempt *attempt, struct chat_target *target, struct json_edits *edits)
{
	struct payload *payload = attempt->payload;
	struct fit fit = fit_of(attempt, target);
	int err;

	/* A Messages client chooses its own API version, so only the model counts, not the provider's version. */
	if (payload->api == API_MESSAGES && target->traits.sampling != SAMPLING_NEVER)
		target->sampling = !(attempt->left_out & OPTION_SAMPLING) && dialect_samples(attempt->candidate->model);
	target->reasoning = true; /* only the model's traits can rule it out here, not its capabilities */
	err = fit_passthrough(&fit, payload->api, &payload->asked, edits);
	if (err == FIT_NEEDS_TRANSLATION && payload->api == API_MESSAGES && payload_chat(payload) &&
		check_own_chat(attempt) < 0)
		err = refuse_format(payload);
	payload->used_call_ids = text_slice(&fit.call_ids);
	attempt->notes.uses_prompt_cache = fit.uses_prompt_cache;
	attempt->notes.extras = fit.sent_extras;
	note_reasoning(attempt, fit.chat);
	if (attempt->notes.reasoning_off && payload->api == API_RESPONSES)
		attempt->notes.reasoning_off = !responses_may_change_effort(payload->json);
	if (err || !fit.chat || !fit.chat->dropped_count)
		return err;
	/* Only a response that the neutral form can hold is cut. */
	if (lacks_stops(attempt, fit.chat) && !fit.keeps_names && check_own_chat(attempt) == 0 &&
		payload->chat->stop_count && fit_enforce_stops(&fit, fit_stops_of(payload->chat, fit.arena)) < 0)
		return -ENOMEM;
	if (fit.changes && !payload_chat(payload)) /* a written response repeats parts of the chat */
		return payload->chat_error;
	keep_changes(attempt, &fit);
	return add_dropped(attempt, fit.chat);
}

/*
 * A count or a compaction is fitted as the call itself would be, and its response has nothing to restore. A count of
 * Messages needs that only if its history has signatures of the gateway's.
 */
static int fit_input_edits(struct attempt *attempt, struct chat_target *target, struct json_edits *edits)
{
	struct payload *payload = attempt->payload;
	bool of_responses = payload->api == API_COMPACT || payload->api == API_INPUT_TOKENS;
	struct fit fit;
	int err;

	if (!of_responses && (payload->api != API_COUNT_TOKENS || !signature_mark_is_in(payload->body)))
		return 0;
	fit = fit_of(attempt, target);
	fit.keeps_format = true;
	target->reasoning = true;
	err = fit_passthrough(&fit, of_responses ? API_RESPONSES : API_MESSAGES, &payload->asked, edits);
	return err || !fit.chat || !fit.chat->dropped_count ? err : add_dropped(attempt, fit.chat);
}

/* Only Google's own models take these. */
static __attribute__((noinline)) int drop_gemini_options(struct attempt *attempt, struct json_edits *edits)
{
	const struct json_parser *json = attempt->payload->json;
	json_ref options = json_member(json, 0, SLICE(EMBEDDINGS_GEMINI_OPTIONS));
	struct chat dropped;

	if (options == JSON_NONE)
		return 0;
	json_remove(edits, json, 0, options);
	chat_init(&dropped, &attempt->request->arena);
	embeddings_fit_options(json, NULL, &(struct embeddings){0}, &dropped);
	return add_dropped(attempt, &dropped);
}

/* Front ends leave `response_format` out only for names that they know. The model does what this one asks anyway. */
static struct slice needless_image_field(struct attempt *attempt)
{
	const struct slice name = SLICE("response_format");

	if (!payload_wants_images(attempt->payload) || !attempt->candidate->deployment->traits.only_base64_images ||
		!attempt->payload->media.base64)
		return SLICE_NONE;
	attempt->dropped = name;
	return name;
}

static int list_edits(struct attempt *attempt, struct json_edits *edits)
{
	const struct payload *payload = attempt->payload;
	struct request *request = attempt->request;
	const struct deployment_settings *deployment = attempt->candidate->deployment;
	struct slice model_json = quoted(attempt, deployment->upstream_model, deployment->upstream_json);
	char *added = arena_alloc(&request->arena, model_json.size + OPENAI_ADDED_BYTES);
	struct api_request asked = payload->asked;
	struct chat_target target = target_of(attempt);

	if (!model_json.data || !added)
		return -ENOMEM;
	asked.output_cap =
		payload->counts.output_bounded || payload->api == API_COMPACT ? 0 : output_cap_tokens(attempt);
	if (asked.output_cap)
		asked.output_cap_name = dialect_output_cap_name(&target, payload->api);
	/* A workspace that keeps nothing here has nothing kept at the provider. */
	asked.unstored = payload->api == API_RESPONSES && payload->conversation &&
			 !stored_allows_conversations(request->workspace);
	asked.without_stream_options = target.without_stream_options || payload_is_media(payload);
	asked.body_version = target.body_version;
	json_edits_init(edits);
	attempt->candidate->dialect->edit_request(payload->json, &asked, model_json, added, edits);
	if (attempt->candidate->dialect->fields && edit_fields(attempt, edits) < 0)
		return -ENOMEM;
	if (payload_is_chat(payload) && payload->api != API_COMPACT)
		return fit_edits(attempt, &target, edits);
	if (needless_image_field(attempt).data)
		json_remove(edits, payload->json, 0, json_member(payload->json, 0, attempt->dropped));
	return payload->api == API_EMBEDDINGS ? drop_gemini_options(attempt, edits)
					      : fit_input_edits(attempt, &target, edits);
}

static int name_rewritten(struct attempt *attempt, struct slice name)
{
	attempt->dropped = chat_join_dropped(attempt->dropped, name, &attempt->request->arena);
	return attempt->dropped.data ? 0 : -ENOMEM;
}

/* Translates a chat into its own dialect. */
static int translate_own_chat(struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	struct payload *payload = attempt->payload;
	int err;

	if (!payload_is_chat(payload) || payload->api == API_COMPACT || !candidate->dialect->chat->write_request)
		return -E2BIG;
	err = check_own_chat(attempt);
	if (!err)
		err = translate_chat(attempt);
	return err ? err : name_rewritten(attempt, CHAT_REQUEST_REWRITTEN);
}

static int edit_body(struct attempt *attempt)
{
	struct json_edits edits;
	size_t size;
	int err = list_edits(attempt, &edits);

	if (!err && attempt->options.output_cap_tokens && attempt->payload->counts.output_tokens)
		err = payload_lower_limits(attempt->payload, attempt->options.output_cap_tokens, &edits);
	if (err < 0)
		return err;
	if (err == FIT_NEEDS_TRANSLATION || edits.full)
		return translate_own_chat(attempt);
	attempt->http.body_count = json_edited(&edits, attempt->payload->body, attempt->body, &size);
	return 0;
}

/* ---- by API ---- */

static int write_chat(struct attempt *attempt)
{
	bool foreign = payload_must_translate(attempt->payload, attempt->candidate);
	int err;

	if (attempt->options.recoverable)
		continuation_prepare(attempt);
	attempt->translates = foreign || attempt->recovery.possible;
	if (foreign || attempt->options.continues)
		return translate_chat(attempt);
	err = edit_body(attempt);
	return err || !attempt->translates ? err : name_rewritten(attempt, CHAT_RESPONSE_REWRITTEN);
}

/* The limit and the history lie too deep in Gemini's requests for a list of edits. */
static __attribute__((noinline)) int copy_for_gemini(struct attempt *attempt)
{
	const struct chat_target target = target_of(attempt);
	struct chat notes;

	chat_init(&notes, &attempt->request->arena);
	attempt->translates = false;
	attempt->notes.reasoning_off = gemini_forbids_thoughts(attempt->payload->json) && can_stop_reasoning(attempt);
	return write_anew(attempt, &notes, &target);
}

static int write_embeddings(struct attempt *attempt)
{
	int foreign = vectors_open(attempt);
	struct chat dropped;

	if (foreign < 0)
		return foreign;
	attempt->translates = foreign;
	if (foreign)
		return write_anew(attempt, &dropped, NULL);
	return edit_body(attempt);
}

static int write_form(struct attempt *attempt)
{
	struct upload *upload = attempt->payload->upload;
	int count = form_write(attempt->payload->form, &attempt->request->arena, attempt_upstream_model(attempt),
		needless_image_field(attempt), upload != NULL, attempt->body);

	if (count < 0)
		return count;
	attempt->http.body_count = (unsigned)count;
	attempt->http.upload = upload ? &upload->body : NULL;
	return 0;
}

/* Returns 0; -EINVAL with payload->problem; any other error means out of memory. */
static int write_body(struct attempt *attempt)
{
	struct payload *payload = attempt->payload;
	const size_t piece_count = payload->form ? FORM_PIECES_MAX : JSON_PIECES_MAX;

	if (!attempt->body)
		attempt->body = arena_alloc(&attempt->request->arena, piece_count * sizeof(*attempt->body));
	if (!attempt->body)
		return -ENOMEM;
	attempt->http.body = attempt->body;
	if (payload->form)
		return write_form(attempt);
	if (payload_view(payload) < 0)
		return -ENOMEM;
	if (passes_to_gemini(attempt))
		return copy_for_gemini(attempt);
	if (payload_is_chat(payload))
		return write_chat(attempt);
	return payload->api == API_EMBEDDINGS ? write_embeddings(attempt) : edit_body(attempt);
}

/* A stream outlives what it was asked with: see forget.c. */
static int write_temporary_body(struct attempt *attempt)
{
	struct arena *arena = &attempt->request->arena;
	bool before = arena_use_temporary(arena, attempt->payload->stream);
	int err = write_body(attempt);

	arena_use_temporary(arena, before);
	if (err || !attempt->dropped.size)
		return err;
	attempt->dropped = arena_copy(arena, attempt->dropped);
	return attempt->dropped.data ? 0 : -ENOMEM;
}

static int write_with_defaults(struct attempt *attempt)
{
	return defaults_write_body(attempt, write_temporary_body);
}

/* ---- the head ---- */

/* An upper bound on the size of the header lines that carry a credential. */
static size_t credential_bytes(const struct credential_settings *credential)
{
	enum { SIGNATURE_BYTES = 512 }; /* the hash, the time, and all that stands around them and the signature */
	size_t bytes = 0;

	if (credential && credential->api_key)
		bytes += strlen(credential->api_key);
	if (credential && credential->access_key_id)
		bytes += SIGNATURE_BYTES + strlen(credential->access_key_id);
	if (credential && credential->region)
		bytes += strlen(credential->region);
	if (credential && credential->session_token)
		bytes += strlen(credential->session_token);
	return bytes;
}

static size_t head_bytes(const struct upstream_request *upstream)
{
	enum { FIXED_BYTES = 464 };
	const struct provider_settings *provider = upstream->provider;

	return FIXED_BYTES + upstream_configured_bytes(upstream) + 3 * upstream->model.size + strlen(provider->host) +
	       credential_bytes(upstream->credential) + slice_of_string(provider->path_prefix).size +
	       slice_of_string(provider->api_version).size + upstream->traceparent.size + upstream->tracestate.size +
	       upstream->anthropic_version.size + upstream->anthropic_beta.size + upstream->content_type.size +
	       upstream->own_credential.size + upstream->openai_beta.size;
}

static bool keeps_openai_betas(const struct attempt *attempt)
{
	const struct chat_dialect *chat = attempt->candidate->dialect->chat;

	return (chat == &chat_openai || chat == &chat_responses) && chat == attempt->request->dialect->chat;
}

/* A caller's own token needs its beta, also in a translated request. */
static void take_betas(const struct attempt *attempt, struct upstream_request *upstream)
{
	struct request *request = attempt->request;

	if (keeps_anthropic_headers(attempt) || attempt->payload->own_credential.data)
		upstream->anthropic_beta = client_betas(request, SLICE("anthropic-beta"));
	if (refused_reasoning_applies(attempt->payload, attempt->candidate))
		upstream->anthropic_beta = refused_reasoning_add_beta(request, upstream->anthropic_beta);
	if (keeps_openai_betas(attempt))
		upstream->openai_beta = client_openai_betas(request);
}

static int write_head(struct attempt *attempt)
{
	const struct payload *payload = attempt->payload;
	struct request *request = attempt->request;
	struct upstream_request upstream = {
		.provider = attempt->candidate->provider,
		.credential = attempt_credential(attempt),
		.dialect = attempt->candidate->dialect,
		.api = payload->api,
		.model = attempt_upstream_model(attempt),
		.stream = payload->stream,
		.rerank_v1 = payload->rerank.needs_v1,
		.body_bytes = iovec_bytes(attempt->body, attempt->http.body_count) +
			      (payload->upload ? payload->upload->announced_bytes : 0),
		.content_type =
			payload->form ? form_content_type(payload->form, &request->arena) : SLICE("application/json"),
		.body = attempt->body,
		.body_count = attempt->http.body_count,
		.wall_ns = request->received_wall_ns + (attempt->started_ns - request->received_ns),
		.traceparent = request_header(request, SLICE("traceparent")),
		.tracestate = request_header(request, SLICE("tracestate")),
	};
	struct text head;

	if (keeps_anthropic_headers(attempt))
		upstream.anthropic_version = request_header(request, SLICE("anthropic-version"));
	take_betas(attempt, &upstream);
	if (payload->own_credential.data) {
		assert(credential_is_from_caller(attempt->candidate->credential));
		upstream.own_credential = payload->own_credential;
	}
	if (request->trace)
		trace_set_headers(attempt, &upstream);
	head = arena_text(&request->arena, head_bytes(&upstream));
	if (head.full || !upstream.content_type.data)
		return -ENOMEM;
	upstream_head(&upstream, &head);
	attempt->http.request_head = text_slice(&head);
	return head.full ? -E2BIG : 0;
}

/* It comes last, so that it also covers defaults and a body that was written anew. It adds nothing to the prompt. */
static __attribute__((noinline)) int write_for_invoke(struct attempt *attempt)
{
	struct chat notes;
	int err;

	chat_init(&notes, &attempt->request->arena);
	err = bedrock_write_invoke(attempt, &notes);
	return err || !notes.dropped_count ? err : add_dropped(attempt, &notes);
}

int attempt_write_body(struct attempt *attempt)
{
	int err = attempt->candidate->provider->unknown_fields == UNKNOWN_FIELDS_PASS
			  ? write_with_defaults(attempt)
			  : unknown_fields_write_body(attempt, write_with_defaults);

	if (!err && attempt->options.text_limit.client_text_bytes && !attempt->notes.text_bytes)
		text_limit_measure_edits(attempt);
	if (!err && refused_reasoning_applies(attempt->payload, attempt->candidate))
		err = refused_reasoning_edit_body(attempt);
	return !err && attempt->candidate->dialect == &dialect_bedrock_invoke ? write_for_invoke(attempt) : err;
}

/* As Google's SDKs do, it repeats the first request with the token. The limit in it is that of the whole answer. */
static int write_further_request(struct attempt *attempt)
{
	attempt->body[0] = iovec_of(attempt->long_answer->first_body);
	attempt->body[1] = iovec_of(attempt->long_answer->body_end);
	attempt->http.body = attempt->body;
	attempt->http.body_count = 2;
	return write_head(attempt);
}

static __attribute__((noinline)) int write_body_again(struct attempt *attempt)
{
	attempt->dropped = SLICE_NONE;
	attempt->changes = NULL;
	attempt->notes.text_bytes = 0;
	return attempt_write_body(attempt);
}

/* Follows `model`. Claude Code keeps the member in its transcript, where a hook finds it: local/managed_settings.c. */
#define FALLBACK_MARK ",\"x-gateway-fallback\":true"

int send_write_request(struct attempt *attempt)
{
	int err;

	if (attempt->long_answer)
		return write_further_request(attempt);
	attempt->model_json = quoted(attempt, attempt->candidate->model->id, attempt->candidate->model->id_json);
	if (attempt->options.marks_fallback && attempt->model_json.data)
		attempt->model_json = arena_join_padded(&attempt->request->arena,
			(const struct iovec[]){iovec_of(attempt->model_json), iovec_of(SLICE(FALLBACK_MARK))}, 2);
	if (!attempt->model_json.data)
		return -ENOMEM;
	err = attempt_write_body(attempt);
	if (err == -EAGAIN)
		err = write_body_again(attempt);
	if (!err && attempt_has_outgrown(attempt))
		return -EDQUOT;
	return err ? err : write_head(attempt);
}

/* A request that the provider's dialect cannot express is refused in the provider's place. */
void send_fail(struct attempt *attempt, int err)
{
	const struct api_problem *problem = &attempt->payload->problem;

	if (err == -EDQUOT) { /* no client hears of this failure */
		attempt_fail(attempt, FAILURE_REFUSED_REQUEST, SLICE_NONE);
		return;
	}
	if (err != -EINVAL) {
		attempt_fail_memory(attempt);
		return;
	}
	attempt_fail(attempt, FAILURE_REFUSED_REQUEST, problem->message);
	attempt->failure.status = 400;
	attempt->failure.code = problem->code;
	attempt->failure.param = problem->param;
}
