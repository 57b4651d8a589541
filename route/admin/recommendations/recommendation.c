/* See recommendation.h. */
#include "route/admin/recommendations/rules.h"

#include "core/pack.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <xxhash.h>

/* Version 2 adds fields at the end of version 1, which has no flags, four baselines, and of a change only the patch. */
enum { RECORD_VERSION = 2, BASELINES_OF_VERSION_1 = 4 };
enum { FLAG_TRIAL = 1, FLAG_IN_FILE = 2, FLAG_UNCONFIRMED = 4 };

const char *const recommendation_types[RECOMMENDATION_TYPES] = {"cost", "performance", "reliability", "usage"};
const char *const recommendation_statuses[RECOMMENDATION_STATUSES] = {"open", "applied", "dismissed"};

static void name(struct recommendation *r)
{
	snprintf(r->id, sizeof(r->id), RECOMMENDATION_ID_PREFIX "%016" PRIx64,
		(uint64_t)XXH64(r->subject, strlen(r->subject), r->kind));
}

void recommendation_begin(struct recommendation *draft, enum recommendation_kind kind, struct slice subject)
{
	*draft = (struct recommendation){.kind = kind};
	WRITE(draft->subject, "%.*s", (int)subject.size, subject.data);
	name(draft);
}

struct slice recommendation_word(const struct recommendation *r, unsigned index)
{
	struct slice rest = slice_of_string(r->subject);

	while (index-- && rest.size)
		slice_cut(&rest, ' ');
	return rest.size ? slice_cut(&rest, ' ') : SLICE("");
}

void recommendation_target(struct recommendation *draft, enum change_target target, const char *id)
{
	draft->change.target = target;
	WRITE(draft->change.id, "%s", id ? id : "");
}

__attribute__((format(printf, 4, 0))) static void add_setting(
	struct recommendation *draft, bool append, const char *path, const char *format, va_list arguments)
{
	char value[sizeof(draft->change.settings)]; /* if it is cut, it does not fit there either */

	vsnprintf(value, sizeof(value), format, arguments);
	if (!change_add(
		    &draft->change, &(struct change_setting){append, slice_of_string(path), slice_of_string(value)}))
		draft->change_too_large = true;
}

void recommendation_set(struct recommendation *draft, const char *path, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	add_setting(draft, false, path, format, arguments);
	va_end(arguments);
}

void recommendation_append(struct recommendation *draft, const char *path, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	add_setting(draft, true, path, format, arguments);
	va_end(arguments);
}

/* ---- as a record ---- */

static_assert(2 * sizeof(struct recommendation) <= RECOMMENDATION_BYTES_MAX, "its texts fit, also when escaped");

static void write_text(struct packer *out, const char *text)
{
	pack_bytes(out, text, strlen(text) + 1);
}

size_t recommendation_encode(const struct recommendation *r, char record[static RECOMMENDATION_BYTES_MAX])
{
	struct packer out = packer_over(record, RECOMMENDATION_BYTES_MAX);

	pack_u8(&out, RECORD_VERSION);
	pack_u8(&out, (uint8_t)r->kind);
	pack_u8(&out, (uint8_t)r->status);
	pack_u8(&out, (uint8_t)r->change.target);
	pack_u64(&out, r->decided_ns);
	pack_signed(&out, r->estimate);
	for (size_t i = 0; i < BASELINES_OF_VERSION_1; i++)
		pack_signed(&out, r->before[i]);
	write_text(&out, r->subject);
	write_text(&out, r->title);
	write_text(&out, r->description);
	write_text(&out, r->evidence);
	write_text(&out, r->patch);
	pack_u8(&out, r->trial * FLAG_TRIAL | r->change.in_file * FLAG_IN_FILE | r->unconfirmed * FLAG_UNCONFIRMED);
	for (size_t i = BASELINES_OF_VERSION_1; i < countof(r->before); i++)
		pack_signed(&out, r->before[i]);
	write_text(&out, r->change.id);
	write_text(&out, r->change.settings);
	write_text(&out, r->change.undo);
	return (size_t)(out.at - record);
}

static void read_text(struct unpacker *in, char *text, size_t capacity)
{
	size_t size = strnlen(in->at, (size_t)(in->end - in->at));
	const char *bytes = unpack_bytes(in, size + 1);

	if (bytes && size < capacity)
		memcpy(text, bytes, size);
	else
		in->bad = true;
}

static void read_version_2(struct unpacker *in, struct recommendation *r)
{
	unsigned flags = unpack_u8(in);

	r->trial = flags & FLAG_TRIAL;
	r->change.in_file = flags & FLAG_IN_FILE;
	r->unconfirmed = flags & FLAG_UNCONFIRMED;
	for (size_t i = BASELINES_OF_VERSION_1; i < countof(r->before); i++)
		r->before[i] = unpack_signed(in);
	read_text(in, r->change.id, sizeof(r->change.id));
	read_text(in, r->change.settings, sizeof(r->change.settings));
	read_text(in, r->change.undo, sizeof(r->change.undo));
}

bool recommendation_decode(struct slice record, struct recommendation *r)
{
	struct unpacker in = unpacker_over(record);
	unsigned version = unpack_u8(&in);

	memset(r, 0, sizeof(*r));
	if (version < 1 || version > RECORD_VERSION)
		return false;
	r->kind = unpack_u8(&in);
	r->status = unpack_u8(&in);
	r->change.target = unpack_u8(&in);
	r->decided_ns = unpack_u64(&in);
	r->estimate = unpack_signed(&in);
	for (size_t i = 0; i < BASELINES_OF_VERSION_1; i++)
		r->before[i] = unpack_signed(&in);
	read_text(&in, r->subject, sizeof(r->subject));
	read_text(&in, r->title, sizeof(r->title));
	read_text(&in, r->description, sizeof(r->description));
	read_text(&in, r->evidence, sizeof(r->evidence));
	read_text(&in, r->patch, sizeof(r->patch));
	if (version == 1)
		WRITE(r->change.id, "%.*s", (int)recommendation_word(r, 0).size, r->subject);
	else
		read_version_2(&in, r);
	name(r);
	return !in.bad && r->kind < RECOMMENDATION_KINDS && r->status < RECOMMENDATION_STATUSES &&
	       r->change.target < TARGETS;
}

/* ---- as JSON ---- */

void recommendation_print_action(const struct change *change, const char *patch, struct text *json)
{
	if (!patch[0]) {
		text_literal(json, "null");
		return;
	}
	text_format(json, "{\"method\":\"PATCH\",\"path\":\"/admin/%s%s%s\",\"body\":%s}",
		change_target_names[change->target], change->id[0] ? "/" : "", change->id, patch);
}

static void print_change(const struct change *change, struct text *json)
{
	struct change_setting setting;

	text_char(json, '{');
	json_put_bool(json, "in_file", change->in_file);
	json_put_bool(json, "made", change->undo[0]);
	json_put_array(json, "settings");
	for (struct slice lines = slice_of_string(change->settings); change_next(&lines, &setting);) {
		LOCAL_TEXT(path, 1024);

		change_print_path(change, setting.path, &path);
		json_put_object(json, NULL);
		json_put_text(json, "path", text_slice(&path));
		json_put_string(json, "operation", setting.append ? "add" : "set");
		text_add(json_put(json, "value"), setting.value);
		text_char(json, '}');
	}
	text_literal(json, "]}");
}

static void open_figure(const struct recommendation_rule *rule, int64_t value, struct text *json)
{
	text_char(json, '{');
	json_put_string(json, "metric", rule->metric);
	rule->print(json_put(json, "value"), value);
}

void recommendation_print(const struct recommendation *r, bool measured, struct text *json)
{
	const struct recommendation_rule *rule = recommendation_rules[r->kind];

	text_char(json, '{');
	json_put_string(json, "id", r->id);
	json_put_string(json, "kind", rule->name);
	json_put_string(json, "type", recommendation_types[rule->type]);
	json_put_string(json, "category", rule->category);
	json_put_string(json, "subject", r->subject);
	json_put_string(json, "title", r->title);
	json_put_string(json, "description", r->description);
	open_figure(rule, r->estimate, json_put(json, "estimate"));
	text_format(json, "},\"evidence\":{%s}", r->evidence);
	json_put_string(json, "quality", r->trial ? "unverified" : NULL);
	recommendation_print_action(&r->change, r->patch, json_put(json, "action"));
	if (json_put_known(json, "change", r->change.settings[0]))
		print_change(&r->change, json);
	if (r->not_changed[0])
		json_put_string(json, "not_changed", r->not_changed);
	json_put_string(json, "status", recommendation_statuses[r->status]);
	if (r->status == RECOMMENDATION_OPEN)
		json_put_null(json, "decided_at");
	else
		json_put_time(json, "decided_at", r->decided_ns);
	if (measured && r->status == RECOMMENDATION_APPLIED) {
		open_figure(rule, r->outcome, json_put(json, "outcome"));
		json_put_u64(json, "requests", r->requests);
		text_char(json, '}');
	} else {
		json_put_null(json, "outcome");
	}
	text_char(json, '}');
}
