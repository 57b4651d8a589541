/* The media type of what a URL names. */
#ifndef PROTO_LLM_CHAT_MEDIA_TYPE_H
#define PROTO_LLM_CHAT_MEDIA_TYPE_H

#include "core/slice.h"

/* Judges by the file name's extension. NULL data: the extension is unknown. */
static inline struct slice media_type_of_url(struct slice url)
{
	static const struct {
		struct slice ending, type;
	} types[] = {
		{{".png", 4}, {"image/png", 9}},
		{{".jpg", 4}, {"image/jpeg", 10}},
		{{".jpeg", 5}, {"image/jpeg", 10}},
		{{".webp", 5}, {"image/webp", 10}},
		{{".gif", 4}, {"image/gif", 9}},
		{{".pdf", 4}, {"application/pdf", 15}},
	};
	struct slice name = slice_cut(&url, '?');

	for (size_t i = 0; i < countof(types); i++)
		if (slice_ends_with(name, types[i].ending))
			return types[i].type;
	return slice_of(NULL, 0);
}

/* The type of a generated image, judged by the first bytes of its base64. */
static inline struct slice media_type_of_image(struct slice base64)
{
	if (slice_starts_with(base64, SLICE("/9j/")))
		return SLICE("image/jpeg");
	return slice_starts_with(base64, SLICE("UklG")) ? SLICE("image/webp") : SLICE("image/png");
}

#endif
