/*
 * OpenAI's APIs for images and sound: what is priced by the piece, as a request asks for it and as an answer tells it.
 * Works on a json view of the document. Pure.
 */
#ifndef PROTO_LLM_OPENAI_MEDIA_H
#define PROTO_LLM_OPENAI_MEDIA_H

#include "proto/llm/openai/openai.h"

struct openai_media {
	uint32_t images;     /* asked for; of an answer: there */
	uint32_t given_images; /* to be edited, a mask included */
	uint32_t given_bytes;  /* of those, in a JSON document */
	uint32_t searches;     /* that an answer says were billed */
	uint64_t characters; /* to be spoken; of an answer: the bytes of its transcript */
	uint64_t audio_ms;   /* listened to; 0: not told */
	bool measured;       /* audio_ms is the provider's word */
	bool plain;          /* a transcription that is asked for as text, which is no JSON */
	bool base64;         /* images that `response_format` asks for in base64 */
	bool fine;           /* images that are asked for in a quality above medium */
	bool events;         /* speech that is asked for as a stream of events */
};

enum { OPENAI_IMAGES_MAX = 10 }; /* of one request; a provider that takes more is asked for it in several */
/* The tokens of a square image of 1,024 pixels: gpt-image-2's in high quality, and gpt-image-1's in medium. */
enum { OPENAI_IMAGE_TOKENS_MAX = 7024, OPENAI_IMAGE_TOKENS_USUAL = 1056 };

/* 0; or -EINVAL with *problem. The document has passed openai_read_request(); one of a form is its fields. */
int openai_read_media_request(
	const struct json_parser *p, enum api api, struct openai_media *media, struct api_problem *problem);

/* Leaves what the answer does not tell, or tells beyond belief. */
void openai_read_media_answer(const struct json_parser *p, struct openai_media *media, struct usage *usage);

#endif
