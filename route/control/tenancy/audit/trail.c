#include "route/control/tenancy/audit/trail.h"

#include "proto/llm/chat/chat.h"
#include "route/control/tenancy/internal.h"
#include "route/control/tenancy/shown_urls.h"

#include <stdlib.h>

enum { LINE_BYTES = 8192, ACTOR_BYTES = 1024 };

struct reading {
	struct json_parser *json;
	struct trie *trail;
	const struct person_ids *ids;
	struct slice person;
	bool has_role, failed;
};

static void add_line(struct reading *reading, const struct text *line)
{
	reading->failed |= !line->full && !trie_put(reading->trail, text_slice(line), NULL, NULL);
}

static void add_role(struct reading *reading, struct slice record_id, json_ref actor)
{
	const struct json_parser *json = reading->json;
	json_ref bounds = json_member(json, actor, SLICE("bounds"));
	json_ref ids = json_is(json, bounds, JSON_OBJECT) ? json_first(json, bounds) : JSON_NONE;
	LOCAL_TEXT(line, LINE_BYTES);

	text_append(&line, "role ", record_id, " ", chat_member_text(json, actor, SLICE("role")));
	if (json_is(json, ids, JSON_ARRAY)) {
		text_append(&line, " ", json_key(json, ids));
		for (json_ref id = json_first(json, ids); json_is(json, id, JSON_STRING); id = json_next(json, id))
			text_append(&line, " ", json_string(json, id));
	} else if (bounds != JSON_NONE) {
		text_literal(&line, " gateway");
	}
	add_line(reading, &line);
	reading->has_role = true;
}

/* A record of an earlier release does not say which URLs are new, so all of them count. */
static void add_urls(struct reading *reading, struct slice kind, struct slice object)
{
	const struct slice after = chat_member_json(reading->json, 0, SLICE("after"));
	const struct slice new_urls = chat_member_json(reading->json, 0, SLICE("new_urls"));
	struct url_walk walk = {0};

	while (url_walk_next(&walk, after)) {
		LOCAL_TEXT(line, LINE_BYTES);

		text_append(&line, "url ", kind, " ", object, " ", walk.url);
		if (!new_urls.data || slice_contains(new_urls, walk.url))
			add_line(reading, &line);
	}
}

static void add_change(struct reading *reading)
{
	static const char *const showing_secrets[] = {"key.create", "key.rotate", "token.create", NULL};
	const struct slice action = chat_member_text(reading->json, 0, SLICE("action"));
	const struct slice object = chat_member_text(reading->json, 0, SLICE("object"));
	struct slice verb = action, kind = slice_cut(&verb, '.');
	LOCAL_TEXT(line, LINE_BYTES);

	if (slice_is_among(action, showing_secrets))
		text_append(&line, "secret ", kind, " ", object);
	else if (slice_equal(kind, SLICE("configuration")) && !slice_equal(verb, SLICE("reload")))
		text_literal(&line, "file");
	if (line.size)
		add_line(reading, &line);
	add_urls(reading, kind, object);
}

/* Whether the record may be the person's. An id with an escape is judged once it is parsed. */
static bool may_be_theirs(const struct reading *reading, struct slice row)
{
	const struct slice lead = SLICE("\"actor\":{\"kind\":\"person\",\"id\":\"");
	const char *found = memmem(row.data, row.size < ACTOR_BYTES ? row.size : ACTOR_BYTES, lead.data, lead.size);
	struct slice rest = found ? slice_after(row, (size_t)(found - row.data) + lead.size) : SLICE("");
	const struct slice id = slice_cut(&rest, '"');

	return found && (slice_contains(id, SLICE("\\")) || person_is_same(reading->ids, id, reading->person));
}

/* Most records are other admins', and those are not parsed. */
static bool read_record(void *context, struct slice id, struct slice row)
{
	struct reading *reading = context;
	char *copy;

	if (!may_be_theirs(reading, row))
		return true;
	copy = json_config_pad(row);
	reading->failed |= !copy || json_try_parse(reading->json, slice_of(copy, row.size)) < 0;
	if (!reading->failed) {
		json_ref actor = json_member(reading->json, 0, SLICE("actor"));
		const bool is_theirs = person_is_same(
			reading->ids, chat_member_text(reading->json, actor, SLICE("id")), reading->person);

		if (is_theirs && !reading->has_role && chat_member_text(reading->json, actor, SLICE("role")).size)
			add_role(reading, id, actor);
		if (is_theirs)
			add_change(reading);
	}
	free(copy);
	return !reading->failed;
}

bool trail_read(struct tenancy *tenancy, struct tenancy_ask *ask, struct trie *trail)
{
	struct reading reading = {tenancy->json, trail, &tenancy->config->tenants->people.ids, .person = ask->id};

	for (struct slice rest = ask->trail; rest.size;)
		reading.failed |= !trie_put(trail, slice_cut(&rest, '\n'), NULL, NULL);
	if (records_read(tenancy->store, RECORDS_AUDIT, SLICE_NONE, true, read_record, &reading) < 0)
		reading.failed = true;
	return !reading.failed ||
	       tenancy_refuse(ask, 503, SLICE("store_failed"), NULL,
		       "The audit log could not be read, and nothing was changed. Try again in a moment.");
}

static void print_lines(const struct tenancy *, const void *trail, struct text *text)
{
	for (const struct trie_entry *line = trie_first(trail); line; line = trie_after(trail, line->name))
		text_append(text, line->name, "\n");
}

void trail_answer(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	struct trie trail = {0};

	if (trail_read(tenancy, ask, &trail))
		tenancy_print_answer(tenancy, ask, 200, print_lines, &trail);
	trie_fini(&trail);
}
