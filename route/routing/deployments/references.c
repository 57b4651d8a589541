/* See references.h. Each name on the way to a value leads from one place to the next, and the last place judges it. */
#include "route/routing/deployments/references.h"

#include "proto/llm/chat/chat.h"
#include "proto/llm/gemini/client.h"

enum { MEDIA_HEAD_BYTES = 256, FILE_ID_BYTES_MAX = 256 };

enum trait {
	/* What a string is. The elements of a list are in the list's place. */
	IS_FILE = 1 << 0,    /* the id of a file */
	IS_NAME = 1 << 1,    /* any other reference */
	IS_ADDRESS = 1 << 2, /* a reference unless it is a public URL */
	IS_MEDIA = 1 << 3,   /* content, or its address */
	/* What an object is. */
	HAS_ID = 1 << 4,       /* its `id` is a reference */
	HAS_URL = 1 << 5,      /* its `url` or `uri` is media */
	HAS_DATA = 1 << 6,     /* its `data` is media */
	IS_REQUEST = 1 << 7,   /* it has a request's own members */
	IS_ITEM = 1 << 8,      /* without a type and a role, its `id` is a reference */
	IS_TOOL = 1 << 9,      /* it is an entry of `tools` */
	IS_RESULT = 1 << 10,   /* it has the result of one of Gemini's tools */
	IS_MAP = 1 << 11,      /* the caller has chosen the names of its members */
	IS_DOCUMENT = 1 << 12, /* only its `content` and `image` belong to a protocol */
	/* Of any value. */
	IS_WHOLE = 1 << 13, /* it is a reference, whatever it holds */
	IS_DATA = 1 << 14,  /* it is the caller's own data, or cites what an earlier call has read */
	OF_CHAT = 1 << 15,  /* it means nothing in other requests */

	MEDIA = IS_MEDIA | HAS_URL | HAS_DATA,
};

struct place {
	struct slice field;
	unsigned traits;
	unsigned within; /* in the table: the row holds only in an object with this trait; 0: in any */
};

/* clang-format off */
#define ROW(name, traits) {SLICE_INIT(name), traits, 0}
#define ROW_IN(within, name, traits) {SLICE_INIT(name), traits, within}
#define LETTER(letter, ...) [(letter) - 'a'] = (const struct place[]){__VA_ARGS__, {.traits = 0}}

/*
 * By their first letter. The first row that fits holds. Google reads each of its names in two spellings. These members
 * name stored objects anywhere in a request. Ids that only ask why a prompt cache was missed do not, nor do the
 * provider's tokens for resumption and fallback credit.
 */
static const struct place *const places['z' - 'a' + 1] = {
	LETTER('a', ROW("annotations", IS_DATA), ROW("args", IS_DATA), ROW("arguments", IS_DATA),
		ROW("audio", MEDIA | HAS_ID), ROW("audio_url", MEDIA)),
	LETTER('c', ROW("cachedContent", IS_NAME), ROW("cached_content", IS_NAME), ROW("chat_template_kwargs", IS_DATA),
		ROW("citations", IS_DATA), ROW("client_metadata", IS_DATA), ROW("container", IS_NAME | HAS_ID),
		ROW("container_id", IS_NAME), ROW_IN(IS_REQUEST, "conversation", IS_NAME | HAS_ID | OF_CHAT)),
	LETTER('d', ROW("document_url", MEDIA), ROW_IN(IS_REQUEST, "documents", IS_DOCUMENT)),
	LETTER('e', ROW("env", IS_DATA), ROW_IN(IS_REQUEST, "extra_body", IS_REQUEST)),
	LETTER('f', ROW("file_data", MEDIA), ROW("file_id", IS_FILE), ROW("file_ids", IS_FILE), ROW("file_url", MEDIA),
		ROW("fileUri", IS_ADDRESS), ROW("file_uri", IS_ADDRESS),
		ROW_IN(IS_TOOL, "fileSearch", IS_WHOLE), ROW_IN(IS_TOOL, "file_search", IS_WHOLE),
		ROW("function", IS_DATA), ROW("functions", IS_DATA),
		ROW("functionDeclarations", IS_DATA), ROW("function_declarations", IS_DATA),
		ROW("functionResponse", IS_RESULT), ROW("function_response", IS_RESULT)),
	LETTER('g', ROW("gcsUri", IS_NAME), ROW("gcs_uri", IS_NAME), ROW("guided_json", IS_DATA)),
	LETTER('h', ROW("headers", IS_DATA)),
	LETTER('i', ROW("image", MEDIA), ROW("image_url", MEDIA), ROW("images", MEDIA),
		ROW_IN(IS_REQUEST, "input", IS_ITEM), ROW("input", IS_DATA), ROW("input_audio", MEDIA),
		ROW("input_blob", IS_WHOLE), ROW("input_examples", IS_DATA), ROW("input_schema", IS_DATA),
		ROW_IN(IS_REQUEST, "instructions", IS_ITEM)),
	LETTER('j', ROW("json_schema", IS_DATA)),
	LETTER('l', ROW("labels", IS_DATA)),
	LETTER('m', ROW("markup", MEDIA), ROW("mask", MEDIA), ROW("metadata", IS_DATA)),
	LETTER('o', ROW("output_folder", IS_WHOLE), ROW("output_schema", IS_DATA),
		ROW("outputUriPrefix", IS_NAME), ROW("output_uri_prefix", IS_NAME)),
	LETTER('p', ROW("parameters", IS_DATA), ROW("partMetadata", IS_DATA),
		ROW_IN(IS_REQUEST, "previous_request_id", IS_NAME),
		ROW_IN(IS_REQUEST, "prompt", HAS_ID), ROW("properties", IS_DATA)),
	LETTER('r', ROW_IN(IS_REQUEST, "response", IS_REQUEST), ROW_IN(IS_RESULT, "response", IS_DATA),
		ROW("responseJsonSchema", IS_DATA), ROW("responseSchema", IS_DATA), ROW("results", IS_DATA),
		ROW_IN(IS_TOOL, "retrieval", IS_WHOLE)),
	LETTER('s', ROW("s3Location", IS_WHOLE), ROW("schema", IS_DATA), ROW_IN(IS_REQUEST, "session", IS_REQUEST),
		ROW("skill_id", IS_NAME), ROW("source", HAS_URL), ROW("structured_outputs", IS_DATA)),
	LETTER('t', ROW_IN(IS_REQUEST, "thread", IS_WHOLE | OF_CHAT), ROW("tools", IS_TOOL),
		ROW("toolResponse", IS_RESULT), ROW("tool_response", IS_RESULT)),
	LETTER('u', ROW_IN(IS_REQUEST, "url", MEDIA)),
	LETTER('v', ROW("variables", IS_MAP), ROW("vector_store_ids", IS_NAME), ROW("video", MEDIA),
		ROW("video_url", MEDIA)),
	LETTER('x', ROW_IN(IS_REQUEST, "x-fallback-chain", IS_DATA), ROW_IN(IS_REQUEST, "x-routing-hints", IS_DATA)),
};
/* clang-format on */

static const struct place root = {.traits = IS_REQUEST}, plain = {.traits = 0}, data = {.traits = IS_DATA};

struct search {
	const struct json_parser *json;
	bool is_chat;
	struct references *found;
};

/* ---- places ---- */

static struct place place_of_row(const struct search *search, const struct place *object, struct slice name)
{
	const struct place *row =
		name.size && name.data[0] >= 'a' && name.data[0] <= 'z' ? places[name.data[0] - 'a'] : NULL;

	for (; row && row->traits; row++) {
		if (row->field.size != name.size || (row->within & ~object->traits) || !slice_equal(row->field, name))
			continue;
		if ((row->traits & OF_CHAT) && !search->is_chat)
			break;
		return row->within == IS_TOOL ? (struct place){object->field, row->traits, 0} : *row;
	}
	return plain;
}

static struct place place_of_member(const struct search *search, const struct place *object, struct slice name)
{
	unsigned traits = object->traits;

	if (traits & IS_MAP)
		return plain;
	if ((traits & IS_DOCUMENT) && !slice_equal(name, SLICE("content")) && !slice_equal(name, SLICE("image")))
		return data;
	if ((traits & HAS_ID) && slice_equal(name, SLICE("id")))
		return (struct place){object->field, IS_NAME, 0};
	if (((traits & HAS_URL) && (slice_equal(name, SLICE("url")) || slice_equal(name, SLICE("uri")))) ||
		((traits & HAS_DATA) && slice_equal(name, SLICE("data"))))
		return (struct place){object->field, MEDIA, 0};
	return place_of_row(search, object, name);
}

/* A form spells a path as images[0][file_id]. */
static struct place place_of_field(const struct search *search, struct slice name)
{
	struct place place = root;

	while (name.size && !(place.traits & (IS_DATA | IS_WHOLE))) {
		struct slice step = slice_cut(&name, '[');

		step.size -= slice_ends_with(step, SLICE("]"));
		if (step.size && (step.data[0] < '0' || step.data[0] > '9'))
			place = place_of_member(search, &place, step);
	}
	return place;
}

/* ---- values ---- */

static void note_other(const struct search *search, struct slice field)
{
	if (!search->found->other_field.data)
		search->found->other_field = field;
}

static void note_file(const struct search *search, struct slice field, struct slice id)
{
	struct references *found = search->found;

	if (id.size > FILE_ID_BYTES_MAX) {
		note_other(search, field);
		return;
	}
	if (found->file_count < found->files_max)
		found->files[found->file_count] = id;
	if (!found->file_count++)
		found->file_field = field;
}

/*
 * A provider opens gs://, s3:// and the like with its credential. A value without a colon is bare base64, unless it is
 * Google's files/ID.
 */
static bool is_private_address(struct slice media)
{
	struct slice head = slice_of(media.data, media.size < MEDIA_HEAD_BYTES ? media.size : MEDIA_HEAD_BYTES);
	struct slice rest = head, scheme = slice_cut(&rest, ':');

	if (scheme.size == head.size)
		return slice_contains(head, SLICE("files/"));
	return !slice_equal_nocase(scheme, SLICE("data")) && !gemini_is_public_address(media);
}

/* As OpenAI, Anthropic and Azure begin theirs. */
static bool looks_like_file_id(struct slice media)
{
	return slice_starts_with(media, SLICE("file-")) || slice_starts_with(media, SLICE("file_")) ||
	       slice_starts_with(media, SLICE("assistant-"));
}

static void judge_string(const struct search *search, const struct place *place, struct slice string)
{
	unsigned traits = place->traits;

	if ((traits & IS_FILE) || ((traits & IS_MEDIA) && looks_like_file_id(string)))
		note_file(search, place->field, string);
	else if ((traits & (IS_NAME | IS_WHOLE)) || ((traits & IS_ADDRESS) && !gemini_is_public_address(string)) ||
		 ((traits & IS_MEDIA) && is_private_address(string)))
		note_other(search, place->field);
}

/* The Responses API takes an item without a type for a reference too. */
static bool is_item_reference(const struct json_parser *json, const struct place *place, json_ref item)
{
	struct slice type = chat_member_text(json, item, SLICE("type"));

	if (!type.data)
		return (place->traits & IS_ITEM) && !chat_given(json, json_member(json, item, SLICE("role")));
	return slice_equal(type, SLICE("item_reference"));
}

static void search_value(const struct search *search, const struct place *place, json_ref value);

static void search_object(const struct search *search, const struct place *place, json_ref object)
{
	const struct json_parser *json = search->json;

	if (place->traits & IS_WHOLE)
		note_other(search, place->field);
	for (json_ref value = json_first(json, object); value != JSON_NONE; value = json_next(json, value)) {
		struct slice name = json_key(json, value);
		struct place inner;

		if (json_type(json, value) == JSON_STRING &&
			(slice_equal(name, SLICE("role")) || slice_equal(name, SLICE("type")) ||
				slice_equal(name, SLICE("text")) || slice_equal(name, SLICE("content"))))
			continue; /* the common case */
		if (json_type(json, value) < JSON_STRING)
			continue;
		if (search->is_chat && slice_equal(name, SLICE("id")) && is_item_reference(json, place, object))
			note_other(search, SLICE("item_reference"));
		inner = object == 0 && slice_ends_with(name, SLICE("]")) ? place_of_field(search, name)
									 : place_of_member(search, place, name);
		if (!(inner.traits & IS_DATA))
			search_value(search, &inner, value);
	}
}

/* The parser bounds the depth. */
static void search_value(const struct search *search, const struct place *place, json_ref value)
{
	const struct json_parser *json = search->json;
	enum json_type type = json_type(json, value);

	if (type == JSON_STRING && place->traits)
		judge_string(search, place, json_string(json, value));
	else if (type == JSON_OBJECT)
		search_object(search, place, value);
	else if (type == JSON_ARRAY)
		for (json_ref element = json_first(json, value); element != JSON_NONE;
			element = json_next(json, element))
			search_value(search, place, element);
}

void references_find(const struct json_parser *json, bool is_chat, struct references *found)
{
	*found = (struct references){.files = found->files, .files_max = found->files_max};
	search_value(&(struct search){json, is_chat, found}, &root, 0);
}

bool references_in_field(struct slice name, struct slice value)
{
	struct references found = {0};
	const struct search search = {.found = &found};
	const struct place place = place_of_field(&search, name);

	judge_string(&search, &place, value);
	return found.file_count || found.other_field.data;
}
