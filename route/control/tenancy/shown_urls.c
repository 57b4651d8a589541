/* See shown_urls.h. This code edits JSON text, because the audit log holds settings in no other form. */
#include "route/control/tenancy/shown_urls.h"

#define CUT SLICE("/…")

static const struct url_place places[] = {
	{"alerts", "webhook_url", WHOLE_URLS_OF_ALERTS, "webhook", "alerts"},
	{"auto_reload", "webhook_url", WHOLE_URLS_ALL, "webhook", "requests for top-ups"},
	{"hooks", "url", WHOLE_URLS_ALL, "hook", "prompts or responses"},
	{"servers", "url", WHOLE_URLS_ALL, "upstream", "tool calls"},
	{"routes", "upstreams", WHOLE_URLS_ALL, "upstream", "requests"},
};

enum whole_urls whole_urls_of(enum admin_role role, enum tenant_kind kind, bool declared)
{
	if (role_may(role, declared ? ACTION_CONFIGURE : tenant_shapes[kind].change_action))
		return WHOLE_URLS_ALL;
	return !declared && kind != TENANT_TEAM && role_may(role, ACTION_CHANGE_ALERTS) ? WHOLE_URLS_OF_ALERTS
											: WHOLE_URLS_NONE;
}

/* Returns the position of the closing quote of the string that opens at `at`. */
static size_t string_end(struct slice json, size_t at)
{
	for (at++; at < json.size && json.data[at] != '"'; at++)
		at += json.data[at] == '\\';
	return at < json.size ? at : json.size;
}

void url_shorten(struct text *json, size_t from)
{
	size_t end = string_end(text_slice(json), from);
	const char *slashes = json->full ? NULL : memmem(json->data + from, end - from, "://", 3);
	size_t path = slashes ? (size_t)(slashes - json->data) + 3 : end;

	while (path < end && json->data[path] != '/' && json->data[path] != '?')
		path++;
	if (end - path <= 1)
		return;
	json->full = path + CUT.size + (json->size - end) > json->capacity;
	if (json->full)
		return;
	memmove(json->data + path + CUT.size, json->data + end, json->size - end);
	memcpy(json->data + path, CUT.data, CUT.size);
	json->size = path + CUT.size + (json->size - end);
}

static const struct url_place *find_place(struct slice parent, struct slice name)
{
	for (size_t i = 0; i < countof(places); i++)
		if (slice_equal(name, slice_of_string(places[i].name)) &&
			slice_equal(parent, slice_of_string(places[i].parent)))
			return &places[i];
	return NULL;
}

bool url_walk_next(struct url_walk *walk, struct slice json)
{
	if (walk->place)
		walk->at = string_end(json, walk->at) + 1;
	for (walk->place = NULL; walk->at < json.size; walk->at++) {
		const char c = json.data[walk->at];
		size_t end;

		walk->depth += c == '{';
		walk->depth -= c == '}' && walk->depth;
		if (c != '"')
			continue;
		end = string_end(json, walk->at);
		if (walk->depth && walk->depth <= URL_DEPTH_MAX && end < json.size) {
			walk->url = slice_of(json.data + walk->at, end + 1 - walk->at);
			if (end + 1 < json.size && json.data[end + 1] == ':')
				walk->names[walk->depth] = slice_of(walk->url.data + 1, walk->url.size - 2);
			else if ((walk->place = find_place(walk->names[walk->depth - 1], walk->names[walk->depth])))
				return true;
		}
		walk->at = end;
	}
	return false;
}

void urls_shorten(struct text *json, size_t from, enum whole_urls whole)
{
	struct url_walk walk = {.at = from};

	while (whole != WHOLE_URLS_ALL && !json->full && url_walk_next(&walk, text_slice(json)))
		if (whole < walk.place->whole_from)
			url_shorten(json, walk.at);
}

void section_print_for(enum admin_role role, enum section section, const struct settings *settings, struct text *json)
{
	bool declared = settings->guardrails.hook_count && !settings->guardrails.hooks[0].guarded;
	size_t from = json->size;

	section_print(section, settings, json);
	if (!role_may(role, declared ? ACTION_CONFIGURE : ACTION_CHANGE_ROUTING))
		urls_shorten(json, from, WHOLE_URLS_NONE);
}
