/* The usage of images and audio: see media.h. */
#include "route/serve/attempt/media.h"

#include "route/serve/attempt/form.h"

#include <sys/param.h>

/* Without a usable duration, each 4,000 bytes count as a second. */
enum {
	/* The most that gpt-image-1 counts of an image to edit: 65, 129 for each of 8 tiles, and as much as for its
	   dearest image for fidelity. */
	GIVEN_IMAGE_TOKENS_MAX = 65 + 8 * 129 + 6240,
	/* A reranker reads the query with each document, inside a template. */
	RERANK_TEMPLATE_TOKENS = 128,
	/* Speech from gpt-4o-mini-tts has 1,250 tokens a minute, in which 900 characters are spoken. */
	SPEECH_TOKENS_PER_100_CHARACTERS = 140,
	CHARACTERS_PER_TOKEN = 4,
	/* Tokens in a second of audio: gpt-4o-transcribe's input, and the most that can be said. */
	HEARD_TOKENS_PER_S = 10,
	SAID_TOKENS_PER_S = 5,
	/* The lowest bit rate is Opus at 6 kbit/s. The usual one is between voice messages (16) and MP3 (64). */
	SOUND_BYTES_PER_S_MIN = 750,
	SOUND_BYTES_PER_S_USUAL = 4000,
	/* Several times what speech gives, also as subtitles or in a script with long characters. */
	TRANSCRIPT_BYTES_PER_S_MAX = 150,
	MS_PER_S = 1000,
};

static bool has_recording(const struct payload *payload)
{
	return payload->form && !payload->form->has_images;
}

static uint64_t sound_ms(const struct form *form, unsigned bytes_per_s)
{
	return form->recording_bytes * MS_PER_S / bytes_per_s + 1;
}

/* The longest that the recording can be. Providers report whole seconds, rounded up. */
static uint64_t longest_ms(const struct form *form)
{
	return sound_ms(form, SOUND_BYTES_PER_S_MIN) + MS_PER_S;
}

/* The file's own duration is the caller's word, so it counts only if the provider's transcript fits into it. */
static uint64_t unreported_ms(const struct form *form, uint64_t transcript_bytes)
{
	uint64_t ms = sound_file_ms(&form->recording), by_size_ms = sound_ms(form, SOUND_BYTES_PER_S_USUAL);

	if (!ms || transcript_bytes > (ms / MS_PER_S + 2) * TRANSCRIPT_BYTES_PER_S_MAX)
		ms = MAX(ms, by_size_ms);
	return MIN(ms, longest_ms(form));
}

struct usage media_usage_most(const struct payload *payload)
{
	struct usage most = {.images = payload->media.images, .characters = payload->media.characters};

	if (payload->api == API_RERANK) {
		most.searches = payload->rerank.most_searches;
		most.prompt_tokens = payload->rerank.documents * (payload->rerank.query_bytes + RERANK_TEMPLATE_TOKENS);
	} else if (has_recording(payload)) {
		most.audio_ms = longest_ms(payload->form);
		most.prompt_tokens = most.audio_ms * HEARD_TOKENS_PER_S / MS_PER_S;
		most.completion_tokens = most.audio_ms * SAID_TOKENS_PER_S / MS_PER_S + 1;
	} else {
		most.prompt_tokens = (uint64_t)payload->media.given_images * GIVEN_IMAGE_TOKENS_MAX;
		most.completion_tokens = most.images * OPENAI_IMAGE_TOKENS_MAX +
					 most.characters * 2 * SPEECH_TOKENS_PER_100_CHARACTERS / 100;
	}
	return most;
}

/* No more images are paid than were asked for, and a recording that is longer than it can be is not believed. */
void media_read_answer(const struct payload *payload, struct openai_media *made, struct usage *usage)
{
	struct openai_media told = {0};

	if (payload->api == API_RERANK) {
		made->searches = (uint32_t)MIN(rerank_read_searches(payload->json), payload->rerank.most_searches);
		return;
	}
	openai_read_media_answer(payload->json, &told, usage);
	if (told.images < payload->media.images)
		made->images = told.images;
	made->characters = MAX(made->characters, told.characters);
	if (!told.measured || !has_recording(payload) || told.audio_ms > longest_ms(payload->form))
		return;
	made->audio_ms = told.audio_ms;
	made->measured = true;
}

static int64_t piece_nusd(const struct payload *payload, const struct price_settings *price)
{
	const enum api api = payload->api;

	if (payload_wants_images(payload))
		return price->image_nusd;
	if (api == API_RERANK)
		return price->per_search_nusd;
	return api == API_SPEECH ? price->per_million_chars_nusd : price->per_minute_nusd;
}

static struct usage pieces_of(const struct payload *payload, const struct openai_media *made)
{
	struct usage pieces = {.images = made->images ? made->images : payload->media.images,
		.characters = payload->media.characters,
		.audio_ms = made->audio_ms,
		.searches = made->searches ? (uint16_t)made->searches : payload->rerank.least_searches,
		.estimated = payload->api == API_RERANK && !made->searches};

	if (has_recording(payload) && !made->measured) {
		pieces.audio_ms = unreported_ms(payload->form, made->characters);
		pieces.estimated = true;
	}
	return pieces;
}

static struct usage guess_tokens(const struct payload *payload, const struct usage *pieces)
{
	const struct rerank *rerank = &payload->rerank;
	uint64_t characters = pieces->characters + rerank->document_bytes + rerank->documents * rerank->query_bytes;

	return (struct usage){.estimated = true,
		.prompt_tokens = characters / CHARACTERS_PER_TOKEN +
				 (uint64_t)payload->media.given_images * OPENAI_IMAGE_TOKENS_USUAL +
				 pieces->audio_ms * HEARD_TOKENS_PER_S / MS_PER_S + 1,
		.completion_tokens =
			pieces->images * (payload->media.fine ? OPENAI_IMAGE_TOKENS_MAX : OPENAI_IMAGE_TOKENS_USUAL) +
			pieces->characters * SPEECH_TOKENS_PER_100_CHARACTERS / 100 +
			pieces->audio_ms * SAID_TOKENS_PER_S / MS_PER_S};
}

static uint32_t narrow(uint64_t tokens)
{
	return tokens < UINT32_MAX ? (uint32_t)tokens : UINT32_MAX;
}

/* If the usage does not say which tokens are images or audio, the API decides: they must not be priced as text. */
static void assume_medium(const struct payload *payload, const struct price_settings *price, struct usage *usage)
{
	const enum api api = payload->api;

	if (payload_wants_images(payload)) {
		if (price->image.output_pusd && !usage->image.completion_tokens)
			usage->image.completion_tokens = narrow(usage->completion_tokens);
	} else if (api == API_SPEECH) {
		if (price->audio.output_pusd && !usage->audio.completion_tokens)
			usage->audio.completion_tokens = narrow(usage->completion_tokens);
	} else if (api != API_RERANK && price->audio.input_pusd && !usage->audio.prompt_tokens) {
		usage->audio.prompt_tokens = narrow(usage->prompt_tokens);
	}
}

/* If the model has no token price, the pieces are billed and the tokens only appear on the receipt. */
void media_count_usage(const struct payload *payload, const struct openai_media *made,
	const struct price_settings *price, struct usage *usage)
{
	struct usage pieces = pieces_of(payload, made);
	bool by_piece = piece_nusd(payload, price) > 0;

	if (!usage->present) {
		*usage = by_piece ? pieces : guess_tokens(payload, &pieces);
	} else if (by_piece && price->input_pusd <= 0 && price->output_pusd <= 0) {
		usage_add_tokens(&pieces, usage);
		pieces.present = true;
		*usage = pieces;
	}
	assume_medium(payload, price, usage);
}
