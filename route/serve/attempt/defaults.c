/* See defaults.h. Common fields go in before translation and fitting, the provider's own afterwards. */
#include "route/serve/attempt/defaults.h"

#include "route/serve/attempt/internal.h"

#include <errno.h>

/* A client's beta must not displace the operator's. */
static bool join_betas(struct text *out, const struct json_parser *json, json_ref given, json_ref defaults)
{
	struct slice list = json_raw(json, given);

	if (!json_is(json, defaults, JSON_ARRAY) || !json_is(json, given, JSON_ARRAY) || !json_count(json, given) ||
		!json_count(json, defaults) || !slice_equal(json_key(json, given), SLICE("anthropic_beta")))
		return false;
	text_append(out, slice_of(list.data, list.size - 1), ",", slice_after(json_raw(json, defaults), 1));
	return true;
}

/* Merges the defaults into `given`, whose values win unless they are null. The configuration bounds the depth. */
static void add_merged(struct text *out, const struct json_parser *json, json_ref given, json_ref defaults)
{
	if (join_betas(out, json, given, defaults))
		return;
	if (defaults == JSON_NONE || json_type(json, given) != JSON_OBJECT ||
		json_type(json, defaults) != JSON_OBJECT) {
		text_add(out, json_raw(json,
				      defaults != JSON_NONE && json_type(json, given) == JSON_NULL ? defaults : given));
		return;
	}
	text_char(out, '{');
	for (json_ref m = json_first(json, given); m != JSON_NONE; m = json_next(json, m)) {
		json_copy_key(out, json, m);
		add_merged(out, json, m, json_member(json, defaults, json_key(json, m)));
	}
	for (json_ref m = json_first(json, defaults); m != JSON_NONE; m = json_next(json, m)) {
		if (json_member(json, given, json_key(json, m)) != JSON_NONE)
			continue;
		json_copy_member(out, json, m);
	}
	text_char(out, '}');
}

/* There is one view, so both documents are parsed as one list. NULL data: too large. */
static struct slice merge(const struct payload *payload, const struct iovec *body, unsigned count, const char *defaults)
{
	size_t bytes = iovec_bytes(body, count) + strlen(defaults) + strlen("[,]") + BUFFER_PADDING_BYTES;
	struct text both = arena_text(&payload->request->arena, bytes),
		    out = arena_text(&payload->request->arena, bytes);
	struct json_parser *json = payload->json;
	struct slice list;

	text_char(&both, '[');
	text_add_pieces(&both, body, count);
	text_append(&both, ",", defaults, "]");
	list = text_padded(&both);
	if (!list.data || json_try_parse(json, list) < 0)
		return SLICE_NONE;
	add_merged(&out, json, json_first(json, 0), json_next(json, json_first(json, 0)));
	return text_padded(&out);
}

static const char *common_of(const struct model_defaults *defaults, enum api api)
{
	if (api == API_CHAT_COMPLETIONS || api == API_COMPLETIONS)
		return defaults->chat;
	if (api == API_GEMINI)
		return defaults->gemini;
	return api == API_RESPONSES ? defaults->responses : api == API_MESSAGES ? defaults->messages : NULL;
}

/*
 * The field for the provider's body. NULL: it is to be translated. Routes such as rerank have fields of the same names,
 * and only some clients' APIs could carry a field to Gemini.
 * `top_k`, `thinking`, `verbosity`, `logit_bias` and `parallel_tool_calls` go as they are to a provider whose API has
 * them. For others they are translated, or dropped if the client's API lacks them too. Embeddings' options are always
 * translated.
 */
static const char *as_providers(const struct attempt *attempt, const struct portable_default *field, enum api api)
{
	const struct chat_dialect *own = attempt->candidate->dialect->chat;

	if (api != API_COMPLETIONS && !api_traits[api].chat)
		return api == API_EMBEDDINGS ? NULL : field->written;
	for (const struct chat_dialect *const *dialect = field->dialects; *dialect; dialect++)
		if (*dialect == own)
			return field->written;
	return own == &chat_gemini ? field->gemini : NULL;
}

static const char *as_clients(const struct portable_default *field, enum api api)
{
	const struct model_defaults forms = {.chat = field->chat,
		.responses = field->responses,
		.messages = field->messages,
		.gemini = field->gemini};

	return api == API_EMBEDDINGS ? field->embeddings : common_of(&forms, api);
}

/* Either object may be NULL. False: out of memory. */
static bool join(const struct payload *payload, const char **object, const char *more)
{
	struct iovec first = iovec_of(slice_of_string(*object));
	struct slice both;

	if (!more || !*object) {
		*object = more ? more : *object;
		return true;
	}
	both = merge(payload, &first, 1, more);
	*object = both.data; /* its padding ends it */
	return *object;
}

static int add_native(struct attempt *attempt, const char *native)
{
	struct slice body = merge(attempt->payload, attempt->body, attempt->http.body_count, native);

	attempt->body[0] = iovec_of(body);
	attempt->http.body_count = 1;
	return body.data ? 0 : -ENOMEM;
}

int defaults_add_members(struct attempt *attempt, const char *object)
{
	int err = add_native(attempt, object);

	return err ? err : payload_view(attempt->payload);
}

static __attribute__((noinline)) int write_with_defaults(
	struct attempt *attempt, int (*write_body)(struct attempt *attempt))
{
	const struct model_defaults *defaults = &attempt->candidate->model->defaults;
	struct payload *payload = attempt->payload;
	const enum api api = payload_body_api(payload);
	const char *common = common_of(defaults, api), *native = defaults->native;
	const struct slice clients = payload->body;
	const struct iovec whole = iovec_of(clients);
	int err;

	payload->generation = 0;
	for (const struct portable_default *field = defaults->portable; field; field = field->next) {
		const char *form = as_providers(attempt, field, api);

		if (form ? !join(payload, &native, form) : !join(payload, &common, as_clients(field, api)))
			return -ENOMEM;
	}
	if (common)
		payload->body = merge(payload, &whole, 1, common);
	err = payload->body.data ? write_body(attempt) : -ENOMEM;
	if (!err && native)
		err = add_native(attempt, native);
	payload->body = clients;
	payload->generation = 0;
	return err ? err : payload_view(payload);
}

int defaults_write_body(struct attempt *attempt, int (*write_body)(struct attempt *attempt))
{
	if (!attempt->candidate->model->defaults.written || attempt->payload->form ||
		api_traits[attempt->payload->api].counts || attempt->payload->api == API_COMPACT)
		return write_body(attempt);
	return write_with_defaults(attempt, write_body);
}
