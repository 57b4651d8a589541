/* See price_extras.h. A key that occurs twice counts both times, because providers differ in which one they read. */
#include "route/metering/money/price_extras.h"

#include "route/metering/money/price.h"

/* A member with this key asks for the extra if it is a string with this prefix or, if there is no prefix, an object. */
static const struct sign {
	struct slice key, prefix;
	enum price_extra extra;
} signs[] = {
	{SLICE_INIT("ttl"), SLICE_INIT("1h"), PRICE_EXTRA_CACHE_1H},
	{SLICE_INIT("ttl"), SLICE_INIT("12h"), PRICE_EXTRA_CACHE_12H},
	{SLICE_INIT("audio"), {0}, PRICE_EXTRA_AUDIO},
	{SLICE_INIT("input_audio"), {0}, PRICE_EXTRA_AUDIO},
	{SLICE_INIT("file_data"), SLICE_INIT("data:audio/"), PRICE_EXTRA_AUDIO},
	{SLICE_INIT("file_data"), SLICE_INIT("data:video/"), PRICE_EXTRA_AUDIO},
	{SLICE_INIT("url"), SLICE_INIT("data:audio/"), PRICE_EXTRA_AUDIO},
	{SLICE_INIT("url"), SLICE_INIT("data:video/"), PRICE_EXTRA_AUDIO},
	{SLICE_INIT("image_url"), SLICE_INIT("data:audio/"), PRICE_EXTRA_AUDIO},
	{SLICE_INIT("image_url"), SLICE_INIT("data:video/"), PRICE_EXTRA_AUDIO},
	{SLICE_INIT("media_type"), SLICE_INIT("audio/"), PRICE_EXTRA_AUDIO},
	{SLICE_INIT("media_type"), SLICE_INIT("video/"), PRICE_EXTRA_AUDIO},
	{SLICE_INIT("speechConfig"), {0}, PRICE_EXTRA_AUDIO},
};

/*
 * Whether the request names a modality other than text and images. Google also takes a lone value for a list, and a
 * number for a name.
 */
static bool may_ask_for_sound(const struct json_parser *json, json_ref modalities)
{
	bool listed = json_type(json, modalities) == JSON_ARRAY;

	for (json_ref v = listed ? json_first(json, modalities) : modalities; v != JSON_NONE;
		v = listed ? json_next(json, v) : JSON_NONE)
		if (!slice_equal_nocase(json_string(json, v), SLICE("text")) &&
			!slice_equal_nocase(json_string(json, v), SLICE("image")))
			return true;
	return false;
}

/*
 * Whether a request for this tier may be billed as priority. A provider may serve any tier that it lacks, or is full
 * in, as priority.
 */
static bool may_be_priority(const struct json_parser *json, json_ref tier)
{
	uint16_t number = way_tier_of(json_string(json, tier));

	return json_type(json, tier) == JSON_INTEGER || (number && number != WAY_TIER_FLEX && number != WAY_TIER_BATCH);
}

static uint32_t read_signs(const struct json_parser *json, struct slice key, json_ref value)
{
	uint32_t extras = 0;

	if (slice_equal(key, SLICE("service_tier")) || slice_equal(key, SLICE("serviceTier")))
		return may_be_priority(json, value) ? PRICE_EXTRA_PRIORITY : 0;
	if (slice_equal(key, SLICE("responseModalities")))
		return may_ask_for_sound(json, value) ? PRICE_EXTRA_AUDIO : 0;
	for (const struct sign *sign = signs; sign < signs + countof(signs); sign++) {
		if (!slice_equal(key, sign->key) ||
			json_type(json, value) != (sign->prefix.size ? JSON_STRING : JSON_OBJECT))
			continue;
		if (!sign->prefix.size || slice_starts_with(json_string(json, value), sign->prefix))
			extras |= sign->extra;
	}
	return extras;
}

/*
 * Whether the member is a schema's properties or metadata. The client chooses the keys inside these members, so they
 * ask for nothing.
 */
static bool is_free_form(struct slice key)
{
	return slice_equal(key, SLICE("properties")) || slice_equal(key, SLICE("metadata"));
}

/* Returns the extra rates that a value, or anything in it, asks for. JSON_DEPTH_MAX bounds the recursion. */
static uint32_t read_value(const struct json_parser *json, json_ref value)
{
	enum json_type type = json_type(json, value);
	uint32_t extras = 0;

	if (type != JSON_OBJECT && type != JSON_ARRAY)
		return 0;
	for (json_ref item = json_first(json, value); item != JSON_NONE; item = json_next(json, item)) {
		struct slice key = type == JSON_OBJECT ? json_key(json, item) : SLICE_NONE;

		if (!is_free_form(key))
			extras |= read_signs(json, key, item) | read_value(json, item);
	}
	return extras;
}

uint32_t price_extras_read(const struct json_parser *json)
{
	return read_value(json, 0);
}
