/* See recommendation.h. */
#include "route/admin/recommendations/rules.h"

#include "core/pack.h"

#include <assert.h>
#include <inttypes.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

enum { RECORD_VERSION = 1 };

const char *const recommendation_statuses[RECOMMENDATION_STATUSES] = {"open", "applied", "dismissed"};

static void name(struct recommendation *r)
{
	snprintf(r->id, sizeof(r->id), "rec_%016" PRIx64, (uint64_t)XXH64(r->subject, strlen(r->subject), r->kind));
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

static_assert(2 * sizeof(struct recommendation) <= RECOMMENDATION_BYTES_MAX, "its texts fit, also when escaped");

size_t recommendation_encode(const struct recommendation *r, char record[static RECOMMENDATION_BYTES_MAX])
{
	const char *const texts[] = {r->subject, r->title, r->description, r->evidence, r->patch};
	struct packer out = packer_over(record, RECOMMENDATION_BYTES_MAX);

	pack_u8(&out, RECORD_VERSION);
	pack_u8(&out, (uint8_t)r->kind);
	pack_u8(&out, (uint8_t)r->status);
	pack_u8(&out, (uint8_t)r->target);
	pack_u64(&out, r->decided_ns);
	pack_signed(&out, r->estimate);
	for (size_t i = 0; i < sizeof(r->before) / sizeof(r->before[0]); i++)
		pack_signed(&out, r->before[i]);
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		pack_bytes(&out, texts[i], strlen(texts[i]) + 1);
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

bool recommendation_decode(struct slice record, struct recommendation *r)
{
	struct unpacker in = unpacker_over(record);

	memset(r, 0, sizeof(*r));
	if (unpack_u8(&in) != RECORD_VERSION)
		return false;
	r->kind = unpack_u8(&in);
	r->status = unpack_u8(&in);
	r->target = unpack_u8(&in);
	r->decided_ns = unpack_u64(&in);
	r->estimate = unpack_signed(&in);
	for (size_t i = 0; i < sizeof(r->before) / sizeof(r->before[0]); i++)
		r->before[i] = unpack_signed(&in);
	read_text(&in, r->subject, sizeof(r->subject));
	read_text(&in, r->title, sizeof(r->title));
	read_text(&in, r->description, sizeof(r->description));
	read_text(&in, r->evidence, sizeof(r->evidence));
	read_text(&in, r->patch, sizeof(r->patch));
	name(r);
	return !in.bad && r->kind < RECOMMENDATION_KINDS && r->status < RECOMMENDATION_STATUSES &&
	       r->target <= TENANT_WORKSPACE;
}

static void print_action(const struct recommendation *r, struct text *json)
{
	if (!r->patch[0]) {
		text_literal(json, "null");
		return;
	}
	text_literal(json, "{\"method\":\"PATCH\",\"path\":\"/admin/");
	text_string(json, tenant_shapes[r->target].name);
	text_literal(json, "s/");
	text_add(json, recommendation_word(r, 0));
	text_literal(json, "\",\"body\":");
	text_string(json, r->patch);
	text_char(json, '}');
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
	json_put_string(json, "category", rule->category);
	json_put_string(json, "subject", r->subject);
	json_put_string(json, "title", r->title);
	json_put_string(json, "description", r->description);
	open_figure(rule, r->estimate, json_put(json, "estimate"));
	text_literal(json, "},\"evidence\":{");
	text_string(json, r->evidence);
	text_char(json, '}');
	print_action(r, json_put(json, "action"));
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
