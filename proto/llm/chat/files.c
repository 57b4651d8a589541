/* See files.h. */
#include "proto/llm/chat/files.h"

#include "core/base64.h"
#include "proto/llm/chat/pdf.h"

#include <sys/param.h>

enum {
	PAGE_TOKENS = 1500, /* a page's text and its picture */
	/*
	 * Files that cannot be read here may have anything from a page to a million tokens. This is the geometric
	 * middle, once for all of them. Stored input counts less, since a provider reads most of it from its cache.
	 */
	UNREAD_TOKENS = 32000,
	STORED_TOKENS = 8000,
	TEXT_DIGITS_PER_TOKEN = 5,        /* of base64 */
	RECORDING_DIGITS_PER_TOKEN = 640, /* 128 kbit/s, at Gemini's 32 tokens a second */
	OPENING_DIGITS = 128,
};

enum kind { NO_FILE, DOCUMENT, RECORDING, IMAGE };

static enum kind kind_of_type(struct slice type)
{
	static const struct {
		struct slice type;
		enum kind kind;
	} types[] = {{SLICE_INIT("file"), DOCUMENT}, {SLICE_INIT("input_file"), DOCUMENT},
		{SLICE_INIT("document"), DOCUMENT}, {SLICE_INIT("document_url"), DOCUMENT},
		{SLICE_INIT("input_audio"), RECORDING}, {SLICE_INIT("audio_url"), RECORDING},
		{SLICE_INIT("video_url"), RECORDING}, {SLICE_INIT("image"), IMAGE}, {SLICE_INIT("input_image"), IMAGE}};

	for (size_t i = 0; i < countof(types); i++)
		if (slice_equal(type, types[i].type))
			return types[i].kind;
	return NO_FILE;
}

static enum kind kind_of_media_type(struct slice type)
{
	if (slice_starts_with(type, SLICE("image/")))
		return IMAGE;
	return slice_starts_with(type, SLICE("audio/")) || slice_starts_with(type, SLICE("video/")) ? RECORDING
												    : DOCUMENT;
}

void files_see_string(struct files *files, unsigned depth, struct slice key, struct slice value, bool is_media)
{
	static const struct slice stored[] = {
		SLICE_INIT("previous_response_id"), SLICE_INIT("conversation"), SLICE_INIT("cachedContent")};
	static const struct slice names[] = {SLICE_INIT("file_id"), SLICE_INIT("file_url"), SLICE_INIT("fileUri"),
		SLICE_INIT("document_url"), SLICE_INIT("url")};
	static const struct slice contents[] = {SLICE_INIT("data"), SLICE_INIT("file_data"), SLICE_INIT("input_audio"),
		SLICE_INIT("audio_url"), SLICE_INIT("video_url")};

	if (depth <= 1 || depth >= FILES_DEPTH_MAX) {
		files->has_stored_input |= depth == 1 && slices_contain(stored, countof(stored), key);
	} else if (slice_equal(key, SLICE("type"))) {
		files->kinds[depth] = (uint8_t)(depth == files->source_depth ? NO_FILE : kind_of_type(value));
		files->has_stored_input |= slice_equal(value, SLICE("item_reference"));
	} else if (slice_equal(key, SLICE("mimeType"))) {
		files->kinds[depth] = (uint8_t)kind_of_media_type(value);
	} else if (slices_contain(names, countof(names), key) ||
		   (is_media && slices_contain(contents, countof(contents), key))) {
		files->content = value;
		files->content_depth = depth;
		files->content_is_media = is_media;
		if (!files->kinds[depth] && slice_equal(key, SLICE("fileUri"))) /* it needs no type */
			files->kinds[depth] = DOCUMENT;
	}
}

/* Returns the base64 of the content. NULL data: the request only names it. */
static struct slice code_of(const struct files *files)
{
	struct slice content = files->content;
	const char *comma = memchr(content.data, ',', MIN(content.size, OPENING_DIGITS));

	if (slice_starts_with(content, SLICE("data:")) && comma)
		return slice_after(content, (size_t)(comma + 1 - content.data));
	return files->content_is_media && !slice_starts_with(content, SLICE("http")) ? content : SLICE_NONE;
}

static bool is_text(struct slice bytes)
{
	for (size_t i = 0; i < bytes.size; i++)
		if ((uint8_t)bytes.data[i] < '\t')
			return false;
	return true;
}

/* 0: it cannot be read. */
static uint64_t document_tokens(struct slice code)
{
	char memory[OPENING_DIGITS];
	struct slice opening = base64_decode_lenient(slice_of(code.data, MIN(code.size, OPENING_DIGITS)), memory);
	uint64_t tokens = howmany(code.size, TEXT_DIGITS_PER_TOKEN);

	if (slice_contains(opening, SLICE("%PDF-")))
		return pdf_count_pages(code) * PAGE_TOKENS;
	return is_text(opening) || tokens < UNREAD_TOKENS ? tokens : 0; /* pictures may make up most of its size */
}

static void count_part(struct files *files, enum kind kind)
{
	struct slice code = code_of(files);
	uint64_t tokens = 0, counted_tokens = files->content_is_media ? FILES_IMAGE_TOKENS : 0;

	if (kind == IMAGE)
		tokens = FILES_IMAGE_TOKENS;
	else if (code.size)
		tokens = kind == RECORDING ? howmany(code.size, RECORDING_DIGITS_PER_TOKEN) : document_tokens(code);
	files->has_unread_file |= !tokens;
	files->tokens += tokens - MIN(counted_tokens, tokens);
}

/* A part's content stands in the part itself, or in an object within it. */
void files_see_end(struct files *files, unsigned depth)
{
	enum kind kind = depth < FILES_DEPTH_MAX ? files->kinds[depth] : NO_FILE;

	if (kind && files->content_depth == depth)
		count_part(files, kind);
	if (kind)
		files->kinds[depth] = NO_FILE;
	if (depth && files->content_depth >= depth)
		files->content_depth = !kind && files->content_depth == depth ? depth - 1 : 0;
	if (depth <= files->source_depth)
		files->source_depth = 0;
}

uint64_t files_tokens(const struct files *files)
{
	return files->tokens + (files->has_unread_file ? UNREAD_TOKENS : 0) +
	       (files->has_stored_input ? STORED_TOKENS : 0);
}
