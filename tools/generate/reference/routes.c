#include "tools/generate/reference/routes.h"

#include "route/providers/dialects/dialect.h"
#include "route/providers/kinds/provider_kind.h"

enum service { NOT_SERVED, FORWARDED, TRANSLATED };
enum column { CHATS, OTHERS, COLUMN_COUNT };

struct route {
	const char *name;
	enum column column;
	enum api api;
	const struct dialect *batch_dialect; /* of files and batches */
};

static const struct route routes[] = {
	{"Chat Completions", CHATS, API_CHAT_COMPLETIONS, NULL},
	{"Responses", CHATS, API_RESPONSES, NULL},
	{"Messages", CHATS, API_MESSAGES, NULL},
	{"Gemini", CHATS, API_GEMINI, NULL},
	{"Responses' token counts", OTHERS, API_INPUT_TOKENS, NULL},
	{"token counts", OTHERS, API_COUNT_TOKENS, NULL},
	{"token counts", OTHERS, API_GEMINI_COUNT, NULL},
	{"embeddings", OTHERS, API_EMBEDDINGS, NULL},
	{"completions", OTHERS, API_COMPLETIONS, NULL},
	{"moderations", OTHERS, API_MODERATIONS, NULL},
	{"images", OTHERS, API_IMAGES, NULL},
	{"image edits", OTHERS, API_IMAGE_EDITS, NULL},
	{"speech", OTHERS, API_SPEECH, NULL},
	{"transcriptions", OTHERS, API_TRANSCRIPTIONS, NULL},
	{"audio translations", OTHERS, API_TRANSLATIONS, NULL},
	{"rerank", OTHERS, API_RERANK, NULL},
	{"realtime", OTHERS, API_REALTIME, NULL},
	{"OpenAI's files and batches", OTHERS, API_BATCHES, &dialect_openai},
	{"Anthropic's files and batches", OTHERS, API_BATCHES, &dialect_anthropic},
};

static bool provider_has(const struct provider_kind *kind, const struct route *route)
{
	return route->column != OTHERS || !kind->offered_apis || kind->offered_apis >> route->api & 1;
}

/* For a model that lists no capabilities, at the kind's latest version of its API. */
static enum service service_of(const struct provider_kind *kind, const struct route *route)
{
	const struct provider_settings provider = {.kind = kind, .api_version = "9999-12-31"};
	const struct api_traits *traits = &api_traits[route->api];
	const struct dialect *dialect;

	if (route->batch_dialect)
		return kind->batch_dialect == route->batch_dialect ? FORWARDED : NOT_SERVED;
	dialect = dialect_of_call(&provider, &(struct model_settings){0}, &(struct deployment_settings){0}, route->api);
	if (!dialect_path(dialect, route->api) || !provider_has(kind, route))
		return NOT_SERVED;
	if (route->api == API_EMBEDDINGS)
		return dialect->embeddings || dialect->embeddings_of ? TRANSLATED : FORWARDED;
	return traits->chat && dialect_translates(traits->client, dialect) ? TRANSLATED : FORWARDED;
}

/* Every kind serves every chat API, so that column names only those that pass untranslated. */
static void print_cell(struct text *page, const struct provider_kind *kind, enum column column)
{
	bool any = false;

	for (const struct route *route = routes; route < routes + countof(routes); route++) {
		const enum service service = route->column == column ? service_of(kind, route) : NOT_SERVED;

		if (service == NOT_SERVED || (service == TRANSLATED && column == CHATS))
			continue;
		text_format(page, "%s %s%s", any ? "," : "", route->name, service == TRANSLATED ? " (translated)" : "");
		any = true;
	}
	text_string(page, any ? " |" : " none |");
}

static void print_row(struct text *page, const struct provider_kind *kind, const char *models)
{
	text_format(page, "| `%s`%s |", kind->name, models);
	for (enum column column = CHATS; column < COLUMN_COUNT; column++)
		print_cell(page, kind, column);
	text_char(page, '\n');
}

void routes_print(struct text *page)
{
	text_literal(page, "\n| Kind | Untranslated chats | Other routes |\n|---|---|---|\n");
	for (const struct provider_kind *kind = provider_kinds; kind->name; kind++) {
		const struct provider_kind invoked = {.name = kind->name, .dialect = kind->dialect->for_messages};

		if (invoked.dialect)
			print_row(page, &invoked, ", Claude through [InvokeModel](providers.md#claude-at-bedrock)");
		if (kind->variants.for_claude)
			print_row(page, kind->variants.for_claude, ", Claude");
		if (kind->variants.for_chats) {
			print_row(page, kind, ", OpenAI's closed models, Grok and Gemma 4");
			print_row(page, kind->variants.for_chats, ", other models");
		} else {
			print_row(page, kind, kind->variants.for_claude ? ", other models" : "");
		}
	}
	text_char(page, '\n');
}
