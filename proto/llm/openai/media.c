/* Images and sound in OpenAI's APIs: see media.h. */
#include "proto/llm/openai/media.h"

#include "proto/llm/chat/chat.h"

/* Longer than any recording that one request can hold: a day. */
#define CREDIBLE_AUDIO_S 86400

static int read_images(const struct json_parser *p, struct openai_media *media, struct api_problem *problem)
{
	static const char *const usual[] = {"auto", "low", "medium", "standard", NULL};
	const struct slice quality = chat_member_text(p, 0, SLICE("quality"));
	json_ref n = json_member(p, 0, SLICE("n"));
	int64_t count = 1;

	if (chat_given(p, n) && (!json_integer(p, n, &count) || count < 1 || count > OPENAI_IMAGES_MAX))
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("'n' has to be a number of images from 1 to 10."), SLICE("n"));
	media->images = (uint32_t)count;
	media->fine = quality.size && !slice_is_among(quality, usual);
	media->base64 = slice_equal(chat_member_text(p, 0, SLICE("response_format")), SLICE("b64_json"));
	return 0;
}

/* A form has its images as files, and none in its document. */
static void count_given_images(const struct json_parser *p, struct openai_media *media)
{
	const json_ref overlays[] = {json_member(p, 0, SLICE("mask")), json_member(p, 0, SLICE("markup"))};
	json_ref images = json_member(p, 0, SLICE("images"));

	if (json_is(p, images, JSON_ARRAY)) {
		media->given_images += json_count(p, images);
		media->given_bytes += (uint32_t)json_raw(p, images).size;
	}
	for (size_t i = 0; i < sizeof(overlays) / sizeof(overlays[0]); i++) {
		if (!json_is(p, overlays[i], JSON_OBJECT))
			continue;
		media->given_images++;
		media->given_bytes += (uint32_t)json_raw(p, overlays[i]).size;
	}
}

int openai_read_media_request(
	const struct json_parser *p, enum api api, struct openai_media *media, struct api_problem *problem)
{
	static const char *const plain_formats[] = {"text", "srt", "vtt", NULL};

	*media = (struct openai_media){0};
	if (api == API_IMAGE_EDITS)
		count_given_images(p, media);
	if (api == API_IMAGES || api == API_IMAGE_EDITS)
		return read_images(p, media, problem);
	if (api == API_SPEECH) {
		media->characters = chat_count_characters(json_string(p, json_member(p, 0, SLICE("input"))));
		media->events = slice_equal(chat_member_text(p, 0, SLICE("stream_format")), SLICE("sse"));
	} else {
		media->plain = slice_is_among(chat_member_text(p, 0, SLICE("response_format")), plain_formats);
	}
	return 0;
}

/* Seconds, whole or not; whole milliseconds of them, rounded up. */
static void read_seconds(const struct json_parser *p, json_ref value, struct openai_media *media)
{
	double seconds;

	if (value == JSON_NONE || !json_number(p, value, &seconds) || !(seconds > 0) || seconds > CREDIBLE_AUDIO_S)
		return;
	media->audio_ms = (uint64_t)(seconds * 1000);
	media->audio_ms += (double)media->audio_ms < seconds * 1000;
	media->measured = true;
}

/* Transcriptions spell their details in another way than images do. The rest of their input is the prompt's text. */
static void read_heard_tokens(const struct json_parser *p, json_ref told, struct usage *usage)
{
	json_ref details = json_member(p, told, SLICE("input_token_details"));
	uint64_t tokens = 0;

	if (usage->present && openai_read_figure(p, details, SLICE("audio_tokens"), &tokens) && tokens)
		openai_set_media(usage, (struct usage_medium){.prompt_tokens = (uint32_t)tokens}, usage->image);
}

void openai_read_media_answer(const struct json_parser *p, struct openai_media *media, struct usage *usage)
{
	json_ref data = json_member(p, 0, SLICE("data")), told = json_member(p, 0, SLICE("usage"));

	if (data != JSON_NONE && json_type(p, data) == JSON_ARRAY)
		media->images = json_count(p, data);
	media->characters = chat_member_text(p, 0, SLICE("text")).size;
	read_seconds(p, json_member(p, 0, SLICE("duration")), media);
	if (told == JSON_NONE || json_type(p, told) != JSON_OBJECT)
		return;
	read_seconds(p, json_member(p, told, SLICE("seconds")), media);
	openai_read_usage(p, told, true, usage);
	read_heard_tokens(p, told, usage);
	usage->itemized = chat_given(p, json_member(p, 0, SLICE("svg_usage")));
}
