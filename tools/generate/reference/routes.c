#include "tools/generate/reference/routes.h"

#include "route/providers/dialects/dialect.h"
#include "route/providers/kinds/provider_kind.h"

enum service { NOT_SERVED, FORWARDED, TRANSLATED };

struct row {
	const char *path;
	enum api api;
	const struct dialect *batch_dialect; /* of files and batches */
};

#define ROW(api, path, ...) {path, api, NULL},
static const struct row rows[] = {
	API_ROWS(ROW){"/v1/realtime", API_REALTIME, NULL},
	{"/v1/files`, `/v1/batches", API_BATCHES, &dialect_openai},
	{"/v1/files`, `/v1/messages/batches", API_BATCHES, &dialect_anthropic},
};

/* For a model that lists no capabilities, at the kind's latest version of its API. */
static enum service service_of(const struct provider_kind *kind, const struct row *row)
{
	const struct provider_settings provider = {.kind = kind, .api_version = "9999-12-31"};
	const struct api_traits *traits = &api_traits[row->api];
	const struct dialect *dialect;

	if (row->batch_dialect)
		return kind->batch_dialect == row->batch_dialect ? FORWARDED : NOT_SERVED;
	dialect = dialect_of_call(&provider, &(struct model_settings){0}, &(struct deployment_settings){0}, row->api);
	if (!dialect_path(dialect, row->api))
		return traits->counts ? TRANSLATED : NOT_SERVED;
	if (row->api == API_EMBEDDINGS)
		return dialect->embeddings || dialect->embeddings_of ? TRANSLATED : FORWARDED;
	return traits->chat && dialect_translates(traits->client, dialect) ? TRANSLATED : FORWARDED;
}

static bool are_alike(const struct provider_kind *a, const struct provider_kind *b)
{
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		if (service_of(a, &rows[i]) != service_of(b, &rows[i]))
			return false;
	return a->for_claude == b->for_claude;
}

/* Of kinds that are served alike, the table names only the last. */
static const struct provider_kind *named_for(const struct provider_kind *kind)
{
	const struct provider_kind *named = kind;

	for (const struct provider_kind *later = kind + 1; later->name; later++)
		if (are_alike(kind, later))
			named = later;
	return named;
}

static void print_name(struct text *page, size_t cell_at, const char *before, const char *name)
{
	text_string(page, page->size > cell_at ? ", " : "");
	text_string(page, before);
	text_char(page, '`');
	text_string(page, name);
	text_char(page, '`');
}

static bool is_refused_somewhere(const struct row *row)
{
	for (const struct provider_kind *kind = provider_kinds; kind->name; kind++)
		if (!service_of(kind, row) || (kind->for_claude && !service_of(kind->for_claude, row)))
			return true;
	return false;
}

/* Names the models beside Claude, where that has an API of its own. */
static const char *others_of(const struct provider_kind *kind)
{
	return !kind->for_claude ? "" : kind->responses_dialect ? "GPT at " : "Gemini at ";
}

static void print_kinds(struct text *page, const struct row *row, enum service service)
{
	const size_t cell_at = page->size;

	if (service == TRANSLATED && !is_refused_somewhere(row)) {
		text_literal(page, "all others");
		return;
	}
	for (const struct provider_kind *kind = provider_kinds; kind->name; kind++) {
		if (service_of(kind, row) == service && named_for(kind) == kind)
			print_name(page, cell_at, others_of(kind), kind->name);
		if (kind->for_claude && service_of(kind->for_claude, row) == service)
			print_name(page, cell_at, "Claude at ", kind->name);
	}
}

static void print_path(struct text *page, struct slice path)
{
	text_literal(page, "| `");
	text_add(page, slice_cut(&path, '*'));
	if (path.data) {
		text_literal(page, "{model}");
		text_add(page, slice_after(path, 1));
	}
	text_literal(page, "` | ");
}

static void print_kinds_named_by(struct text *page, const struct provider_kind *named)
{
	size_t list_at = 0;

	for (const struct provider_kind *kind = provider_kinds; kind < named; kind++) {
		if (named_for(kind) != named)
			continue;
		if (!list_at) {
			print_name(page, page->size, "- ", named->name);
			text_literal(page, " also stands for ");
			list_at = page->size;
		}
		print_name(page, list_at, "", kind->name);
	}
	text_string(page, list_at ? ".\n" : "");
}

void routes_print(struct text *page)
{
	text_literal(page, "\n| Route | Forwarded to | Translated or estimated for |\n|---|---|---|\n");
	for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(*rows); row++) {
		if (row->api == API_ENDPOINT)
			continue;
		print_path(page, slice_of_string(row->path));
		print_kinds(page, row, FORWARDED);
		text_literal(page, " | ");
		print_kinds(page, row, TRANSLATED);
		text_literal(page, " |\n");
	}
	text_char(page, '\n');
	for (const struct provider_kind *kind = provider_kinds; kind->name; kind++)
		print_kinds_named_by(page, kind);
	text_char(page, '\n');
}
