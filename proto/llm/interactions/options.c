/* Reads a rewritten request into the form of a chat, with what the Responses API has no words for. */

#include "proto/llm/interactions/interactions.h"

static int read_modalities(struct chat_reading *r, json_ref value)
{
	for (json_ref v = chat_first(r->p, value); v != JSON_NONE; v = json_next(r->p, v)) {
		if (slice_equal_nocase(json_string(r->p, v), SLICE("image")))
			chat_need(r->chat, CHAT_IMAGE_OUTPUT, r->field);
		else if (!slice_equal_nocase(json_string(r->p, v), SLICE("text")))
			return chat_read_refuse(r, SLICE("unsupported_feature"),
				SLICE("An interaction can respond with text and images."), r->field);
	}
	return 0;
}

static int read_request(const struct json_parser *p, struct chat *chat, struct api_problem *problem)
{
	static const struct chat_field fields[] = {{"seed", chat_read_knob, 0}, {"stop_sequences", chat_read_stop, 0},
		{"response_modalities", read_modalities, 0}};
	struct chat_reading r = {.p = p, .chat = chat, .problem = problem};
	json_ref options = json_member(p, 0, SLICE(RESPONSES_INTERACTIONS_MEMBER));
	int err = responses_read_request(p, chat, problem);

	return err ? err : chat_read_fields(&r, options, fields, countof(fields), NULL);
}

const struct chat_dialect chat_interactions = {
	.name = "interactions",
	.read_request = read_request,
	.write_answer = responses_write_answer,
	.write_event = responses_write_event,
	.event_room = responses_event_room,
};
