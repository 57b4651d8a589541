#include "route/content/stored/session.h"

#include "proto/llm/chat/chat.h"
#include "proto/json/arena.h"
#include "route/content/stored/conversation_object.h"
#include "route/content/stored/refusals.h"
#include "route/content/stored/remote.h"

#include <errno.h>

enum { FRAME_BYTES = 64 };

/* RFC 9562, version 4. It need not be hard to guess: only the key that opened the session finds it. */
static void make_id(const struct stored_scope *scope, char id[static SESSION_ID_BYTES])
{
	static const char hex[] = "0123456789abcdef";
	uint64_t bits[2] = {rand_u64(&scope->shard->rand), rand_u64(&scope->shard->rand)};
	unsigned at = 0;

	bits[0] = (bits[0] & ~UINT64_C(0xf000)) | 0x4000;
	bits[1] = (bits[1] & ~(UINT64_C(3) << 62)) | UINT64_C(1) << 63;
	for (unsigned i = 0; i < 32; i++) {
		if (i == 8 || i == 12 || i == 16 || i == 20)
			id[at++] = '-';
		id[at++] = hex[bits[i / 16] >> (60 - 4 * (i % 16)) & 15];
	}
	if (CONFIG(CLUSTER) && scope->cluster)
		stored_node_tag(cluster_self(scope->cluster), id + SESSION_ID_BYTES - STORED_TAG_BYTES);
}

static bool is_id(struct slice text)
{
	if (text.size != SESSION_ID_BYTES)
		return false;
	for (size_t i = 0; i < text.size; i++) {
		bool dash = i == 8 || i == 13 || i == 18 || i == 23;
		char c = text.data[i];

		if (dash ? c != '-' : !((c >= '0' && c <= '9') || (c >= 'a' && c <= 'f')))
			return false;
	}
	return true;
}

static bool name_row(struct session *session)
{
	struct text id = arena_text(session->stored.scope.arena, session->endpoint->name.size + 1 + SESSION_ID_BYTES);

	text_add(&id, session->endpoint->name);
	text_char(&id, '\0');
	text_add(&id, slice_of(session->id, SESSION_ID_BYTES));
	return !id.full && stored_name(&session->stored, SEALED_SESSION, text_slice(&id));
}

static enum stored_progress refuse(struct api_error *refusal, unsigned status, struct slice code, struct slice message)
{
	return stored_refuse(refusal, api_error_of(status, code, message, SLICE("X-Session-ID")));
}

enum stored_progress session_open(
	struct session *session, struct slice id, stored_done *done, struct api_error *refusal)
{
	if (!stored_allows_conversations(session->stored.scope.workspace))
		return refuse(refusal, 400, SLICE("conversation_store"),
			SLICE("This workspace stores no conversations ('retention.conversation_store' is false). Leave "
			      "X-Session-ID out."));
	if (id.data && !is_id(id))
		return refuse(refusal, 400, SLICE("invalid_value"),
			SLICE("X-Session-ID has to be one that this endpoint returned."));
	if (!store_keeps_content(session->stored.scope.store))
		return stored_refuse(
			refusal, stored_error_no_room(&session->stored.scope, "a session", "Try again later."));
	if (id.data)
		memcpy(session->id, id.data, SESSION_ID_BYTES);
	else
		make_id(&session->stored.scope, session->id);
	if (!name_row(session))
		return stored_refuse(refusal, api_error_no_memory());
	if (!id.data)
		return STORED_READY;
	stored_get(&session->stored, done);
	return STORED_WAITING;
}

static bool take_history(struct session *session)
{
	struct stored_content *stored = &session->stored;

	if (stored->result >= 0 && stored->found.size < strlen("[]"))
		stored->result = -EBADMSG;
	if (stored->result >= 0)
		session->history = slice_of(stored->found.data + 1, stored->found.size - 2);
	return stored->result >= 0;
}

enum stored_progress session_take_history(struct session *session, struct api_error *refusal)
{
	const struct stored_content *stored = &session->stored;

	if (stored->result == -ENOENT)
		return refuse(refusal, 404, SLICE("session_not_found"),
			SLICE("This session is unknown or has expired. Leave X-Session-ID out to open one."));
	if (stored->result == -ENOMEM)
		return stored_refuse(refusal, api_error_no_memory());
	if (!take_history(session))
		return stored_refuse(refusal, api_error_overloaded(SLICE("store_failed"),
						      SLICE("The session could not be read. Try again in a moment.")));
	return STORED_READY;
}

/*
 * Returns the newest messages within the endpoint's limits, starting at a user message. The last such start counts at
 * any size, since the next question is most likely about it. The view holds the list.
 */
static struct slice newest(const struct json_parser *json, const struct endpoint_settings *bounds)
{
	uint64_t bytes_max = (uint64_t)bounds->session_tokens_max * USAGE_BYTES_PER_TOKEN;
	struct slice list = json_raw(json, 0), kept = SLICE_NONE;
	uint32_t count = json_count(json, 0);

	for (json_ref m = json_first(json, 0); m != JSON_NONE; m = json_next(json, m), count--) {
		const char *begin = json_raw(json, m).data;

		if (!slice_equal(chat_member_text(json, m, SLICE("role")), SLICE("user")))
			continue;
		kept = slice_of(begin, (size_t)(list.data + list.size - 1 - begin));
		if (count <= bounds->session_messages_max && kept.size <= bytes_max)
			break;
	}
	return kept;
}

static void add_earlier(struct text *list, struct slice messages)
{
	text_add(list, messages);
	if (messages.size)
		text_char(list, ',');
}

int session_write_row(struct session *session)
{
	const struct stored_scope *scope = &session->stored.scope;
	struct text row = arena_text(scope->arena, session->history.size + session->turn.size + FRAME_BYTES);
	int err;

	text_char(&row, '[');
	add_earlier(&row, session->history);
	text_append(&row, session->turn, "]");
	err = row.full ? -ENOMEM : json_parse_copy(scope->json, scope->arena, text_slice(&row));
	if (err)
		return err;
	row.size = 0; /* the view has its own copy */
	text_append(&row, "[", newest(scope->json, session->endpoint->settings), "]");
	session->row = text_slice(&row);
	return 0;
}

/* `content` and `tool_calls` are JSON; the second may be empty. */
static int write_turn(struct session *session, struct slice content, struct slice tool_calls)
{
	struct text turn = arena_text(
		session->stored.scope.arena, session->said.size + content.size + tool_calls.size + FRAME_BYTES);

	add_earlier(&turn, session->said);
	text_append(&turn, "{\"role\":\"assistant\",\"content\":", content);
	if (tool_calls.size)
		text_append(&turn, ",\"tool_calls\":", tool_calls);
	text_char(&turn, '}');
	session->turn = text_slice(&turn);
	return turn.full ? -ENOMEM : session_write_row(session);
}

static json_ref first_message(const struct json_parser *json)
{
	return json_member(json, chat_first(json, json_member(json, 0, SLICE("choices"))), SLICE("message"));
}

int session_write_answer(struct session *session, const struct iovec *pieces, unsigned count)
{
	struct json_parser *json = session->stored.scope.json;
	int err = json_parse_pieces(json, session->stored.scope.arena, pieces, count);
	json_ref message = err ? JSON_NONE : first_message(json), content, calls;
	bool has_calls;

	if (message == JSON_NONE)
		return err;
	content = json_member(json, message, SLICE("content"));
	calls = json_member(json, message, SLICE("tool_calls"));
	has_calls = calls != JSON_NONE && json_type(json, calls) == JSON_ARRAY && json_count(json, calls);
	return write_turn(session, content == JSON_NONE ? SLICE("null") : json_raw(json, content),
		has_calls ? json_raw(json, calls) : SLICE_NONE);
}

int session_write_stream(struct session *session, struct recording *recording)
{
	const struct stored_scope *scope = &session->stored.scope;
	const struct recorded answer = recording_read_chat(recording, scope->arena, scope->json);
	struct slice content;

	if (answer.cut || (recording->events.size && !answer.text.data))
		return -ENOMEM;
	if (!answer.text.size && !answer.tool_calls.size)
		return 0;
	content = answer.text.size ? arena_quote(scope->arena, answer.text) : SLICE("null");
	return content.data ? write_turn(session, content, answer.tool_calls) : -ENOMEM;
}

bool session_keep(struct session *session, stored_done *done)
{
	const uint32_t ttl_s = (uint32_t)session->endpoint->settings->session_ttl_s;

	if (!session->row.data)
		return false;
	if (session->stored.serial)
		stored_replace(&session->stored, session->row, ttl_s, done);
	else
		stored_put(&session->stored, session->row, ttl_s, done);
	return true;
}

enum session_next session_take_reply(struct session *session, stored_done *done)
{
	struct stored_content *stored = &session->stored;

	if (stored->result == -ESTALE && ++session->tries < CONVERSATION_CHANGE_TRIES_MAX) {
		session->row = SLICE_NONE;
		stored_get(stored, done);
		return SESSION_WAITS;
	}
	if (session->row.data)
		return SESSION_ENDED;
	if (stored->result == -ENOENT) /* it has expired during the call, which still has its history */
		stored->serial = 0;
	else if (!take_history(session))
		return SESSION_ENDED;
	return SESSION_NEEDS_ROW;
}
