/* Which models are verified, and what the gateway knows of them. */
#include "core/json_write.h"
#include "tools/tollgate/cli/terminal.h"
#include "tools/tollgate/verify/verify.h"

enum { GUESSES_MAX = 6, PROVIDER_LIST_BYTES = 8192 };

#define GOOD_QUALITY 0.85

/* The models of one provider that suit best, in order. */
struct shortlist {
	struct shortlist *next;
	const char *provider;
	unsigned count;
	struct nominee {
		const char *model;
		unsigned doubts; /* 0: the configuration names it */
		int64_t output_nusd;
	} nominees[GUESSES_MAX + 1];
};

static const char *keep_text(struct verification *v, struct slice text)
{
	const char *copy = config_copy(&v->memory, text);

	return copy ? copy : "";
}

/* A model without a list may have any capability. */
static bool has_capability(const struct client *c, json_ref model, const char *name)
{
	json_ref first = client_first(c, model, "capabilities");

	for (json_ref at = first; at != JSON_NONE; at = json_next(c->parser, at))
		if (slice_equal(json_string(c->parser, at), slice_of_string(name)))
			return true;
	return first == JSON_NONE;
}

static enum verify_api own_api_of(const struct verify_target *target)
{
	if (words_contain("anthropic anthropic_aws bedrock", target->kind) ||
		(words_contain("vertex bedrock_mantle", target->kind) && strcmp(target->vendor, "anthropic") == 0))
		return VERIFY_MESSAGES;
	if (words_contain("gemini vertex", target->kind))
		return VERIFY_GEMINI;
	return words_contain("openai azure", target->kind) && target->reasons ? VERIFY_RESPONSES : VERIFY_CHAT;
}

static void read_details(struct verification *v, struct verify_target *target, json_ref details)
{
	const struct client *c = v->admin;

	target->vendor = keep_text(v, client_text(c, details, "vendor"));
	target->catalog_source = keep_text(v, client_text(c, details, "catalog_source"));
	target->context_tokens = verify_number(c, details, "context_window");
	target->output_tokens = verify_number(c, details, "max_output_tokens");
	target->idle_ms = verify_number(c, details, "idle_ms");
	target->total_ms = verify_number(c, details, "total_ms");
	target->chats = has_capability(c, details, "chat") && has_capability(c, details, "streaming");
	target->has_tools = has_capability(c, details, "tools");
	target->has_parallel_tools = has_capability(c, details, "parallel_tools");
	target->has_forced_tools = has_capability(c, details, "forced_tools");
	target->reasons = client_has_text(c, details, "reasons", "true") && has_capability(c, details, "reasoning");
	target->has_cache_rate = !client_has_text(c, details, "lacks_prompt_cache", "true") &&
				 verify_nusd(c, details, "price.cached_input") < verify_nusd(c, details, "price.input");
	target->own_api = own_api_of(target);
}

static void read_target(struct verification *v, struct verify_target *target, json_ref provider)
{
	const struct client *c = v->admin;
	json_ref first = client_first(c, provider, "models");

	target->model = keep_text(v, client_text(c, first, "id"));
	target->provider = keep_text(v, client_text(c, provider, "name"));
	target->kind = keep_text(v, client_text(c, provider, "kind"));
	read_details(v, target, client_find(c, first, "details"));
	for (json_ref at = first; at != JSON_NONE; at = json_next(c->parser, at)) {
		struct verify_upstream *upstream = config_alloc(&v->memory, 1, sizeof(*upstream));
		struct slice plain = verify_text(c, at, "details.plain_model");

		if (!upstream)
			return;
		*upstream = (struct verify_upstream){target->upstreams, keep_text(v, verify_text(c, at, "credential")),
			keep_text(v, plain.size ? plain : verify_text(c, at, "upstream_model"))};
		target->upstreams = upstream;
	}
	target->other_providers = config_text(&v->memory, PROVIDER_LIST_BYTES);
	text_char(&target->other_providers, '[');
	for (json_ref at = client_first(c, 0, "data"); at != JSON_NONE; at = json_next(c->parser, at))
		if (at != provider && client_first(c, at, "models") != JSON_NONE)
			json_put_text(&target->other_providers, NULL, client_text(c, at, "name"));
	text_char(&target->other_providers, ']');
}

/* Lists the model at `provider`, or at each of its providers if that is NULL. Returns NULL after a failure. */
static struct verify_target *describe_model(struct verification *v, const char *model, const char *provider)
{
	struct client *c = v->admin;
	struct verify_target *first = NULL, **end = &first;
	char path[CLIENT_PATH_BYTES] = "/admin/providers";

	if (!client_add_query(path, "model", model) || !client_get(c, path)) {
		fprintf(stderr, "tollgate: %.200s", model);
		terminal_print_line(": ", slice_of_string(*c->error ? c->error : "the name is too long"), stderr);
		return NULL;
	}
	for (json_ref at = client_first(c, 0, "data"); at != JSON_NONE; at = json_next(c->parser, at)) {
		if (client_find(c, client_first(c, at, "models"), "details") == JSON_NONE ||
			(provider && !client_has_text(c, at, "name", provider)))
			continue;
		*end = config_alloc(&v->memory, 1, sizeof(**end));
		if (!*end)
			return NULL;
		read_target(v, *end, at);
		end = &(*end)->next;
	}
	if (!first)
		fputs("tollgate: the gateway does not describe its models; upgrade it to this command's release\n",
			stderr);
	return first;
}

/* A wildcard's model should have a price and tools, and follow instructions. Bedrock serves most only by a profile. */
static unsigned count_doubts(const struct client *c, json_ref model)
{
	json_ref quality = client_find(c, model, "quality");
	double value;
	bool is_good = quality != JSON_NONE && json_number(c->parser, quality, &value) && value >= GOOD_QUALITY;

	if (!client_has_text(c, model, "from_wildcard", "true"))
		return 0;
	return 1 + 8u * !verify_nusd(c, model, "price.output") + 4u * !has_capability(c, model, "tools") +
	       2u * !is_good + !slice_contains(client_text(c, model, "id"), SLICE("global."));
}

static bool suits_better(const struct nominee *one, const struct nominee *other)
{
	return one->doubts != other->doubts ? one->doubts < other->doubts
					    : one->doubts && one->output_nusd < other->output_nusd;
}

static void nominate(struct verification *v, struct shortlist **lists, struct slice provider, struct nominee nominee)
{
	struct shortlist *list;
	unsigned place;

	while (*lists && !slice_equal(provider, slice_of_string((*lists)->provider)))
		lists = &(*lists)->next;
	list = *lists;
	if (!list) {
		list = *lists = config_alloc(&v->memory, 1, sizeof(*list));
		if (!list)
			return;
		list->provider = keep_text(v, provider);
	}
	for (place = list->count; place && suits_better(&nominee, &list->nominees[place - 1]); place--)
		list->nominees[place] = list->nominees[place - 1];
	list->nominees[place] = nominee;
	list->count += list->count < GUESSES_MAX;
}

static struct shortlist *make_shortlists(struct verification *v)
{
	const struct client *c = v->admin;
	struct shortlist *lists = NULL;

	for (json_ref model = client_first(c, 0, "data"); model != JSON_NONE; model = json_next(c->parser, model)) {
		const struct nominee nominee = {keep_text(v, client_text(c, model, "id")), count_doubts(c, model),
			verify_nusd(c, model, "price.output")};

		/* Only its name tells the use of a model that the catalog lacks. */
		if (!has_capability(c, model, "chat") || strcasestr(nominee.model, "embed") ||
			strcasestr(nominee.model, "rerank"))
			continue;
		for (json_ref at = client_first(c, model, "providers"); at != JSON_NONE; at = json_next(c->parser, at))
			nominate(v, &lists, json_string(c->parser, at), nominee);
	}
	return lists;
}

static bool choose_targets(struct verification *v)
{
	struct verify_target **end = &v->targets;

	if (!client_get(v->admin, "/admin/models")) {
		client_print_error(v->admin);
		return false;
	}
	for (const struct shortlist *list = make_shortlists(v); list; list = list->next, end = &(*end)->next) {
		bool is_guess = list->nominees[0].doubts > 0;
		struct verify_target **place = end;

		for (unsigned i = 0; i < (is_guess ? list->count : 1); i++, place = &(*place)->substitute) {
			*place = describe_model(v, list->nominees[i].model, list->provider);
			if (!*place)
				return false;
			(*place)->is_guess = is_guess;
		}
	}
	if (!v->targets)
		fputs("tollgate: the gateway has no model for chats\n", stderr);
	return v->targets != NULL;
}

bool verify_find_targets(struct verification *v, char *const *names)
{
	if (!*names)
		return choose_targets(v);
	for (struct verify_target **end = &v->targets; *names; names++) {
		*end = describe_model(v, *names, NULL);
		if (!*end)
			return false;
		while (*end)
			end = &(*end)->next;
	}
	return true;
}
