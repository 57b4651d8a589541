/*
 * Pieces overlap by 200 characters. The table of remembered pieces takes up to a 64th of the node's RAM, and at most
 * 128 MiB.
 */
#include "route/content/guardrails/hook_check.h"

#include "route/content/guardrails/spelling.h"

#include <sys/param.h>

/* In code points. Every service takes so many in one request. */
enum { PIECE_CHARACTERS = 10000, SHARED_CHARACTERS = 200 };

void hook_check_add_category(struct hook_check *check, struct slice name)
{
	char memory[HOOK_CATEGORIES_BYTES_MAX];
	struct packer p = packer_over(memory, sizeof(memory) - check->categories.size);

	for (struct unpacker u = unpacker_over(text_slice(&check->categories)); unpack_has_more(&u);)
		if (slice_equal(unpack_string(&u), name))
			return;
	pack_string(&p, name);
	if (!p.full)
		guard_add(check->texts.editor.guard, &check->categories, packed(&p));
}

/* ---- questions ---- */

/* NULL: out of memory. */
static struct hook_question *add_question(struct hook_check *check)
{
	struct hook_question *question = guard_alloc(check->texts.editor.guard, sizeof(*question));

	check->question_count++;
	if (question)
		check->latest = *(check->questions ? &check->latest->next : &check->questions) = question;
	return question;
}

/* Pieces come newest first, so putting each in front keeps the order of the request. */
static void add_piece(struct hook_question *question, struct hook_piece *piece)
{
	piece->beside[question->of_shield] = question->pieces;
	question->pieces = piece;
	question->piece_count++;
	question->characters += piece->characters;
}

/* NULL: the check has failed, or memory is out. */
static struct hook_question *ask_alone(struct hook_check *check, struct hook_piece *piece, bool of_shield)
{
	struct hook_question *question;

	if (check->question_count >= HOOK_QUESTIONS_MAX && hook_kinds[check->texts.hook->kind].quota_window_s) {
		check->is_too_large = true;
		check->verdict = MAX(check->verdict, HOOK_FAILS);
		return NULL;
	}
	question = add_question(check);
	if (!question)
		return NULL;
	question->of_shield = of_shield;
	add_piece(question, piece);
	return question;
}

/* `open` is the question that may have room for the piece. */
static void ask(struct hook_check *check, struct hook_piece *piece, bool of_shield, struct hook_question **open)
{
	const struct hook_kind_row *kind = &hook_kinds[check->texts.hook->kind];
	const size_t joint_characters = kind->joins ? strlen(HOOK_JOINT) : 0;
	const bool is_open = *open && (*open)->piece_count < kind->pieces_max;
	struct hook_question *question;

	piece->open_count++;
	if (is_open && (*open)->characters + joint_characters + piece->characters <= PIECE_CHARACTERS) {
		(*open)->characters += joint_characters;
		add_piece(*open, piece);
		return;
	}
	question = ask_alone(check, piece, of_shield);
	if (!is_open || piece->characters < (*open)->characters)
		*open = question;
}

static bool is_blank(struct slice text)
{
	while (text.size && memchr(" \t\r\n", text.data[0], 4))
		text = slice_after(text, 1);
	return !text.size;
}

static bool has_shield(const struct hook_check *check)
{
	return check->texts.hook->service.prompt_shield && check->texts.hook->when == HOOK_REQUEST;
}

/* The shield looks for other attacks in a tool's result than in a prompt. */
static bool is_for_documents(const struct hook_check *check, const struct hook_piece *piece)
{
	return has_shield(check) && (piece->text->roles & ROLE_TOOL_RESULT);
}

/* False: the service has to be asked. */
static bool recall(struct hook_check *check, struct hook_piece *piece)
{
	struct guard *guard = check->texts.editor.guard;
	char memory[MEMO_VALUE_BYTES_MAX];
	struct slice known;

	piece->name = check->memory;
	memo_name_add_joined(&piece->name,
		(struct slice[]){is_for_documents(check, piece) ? SLICE("d") : SLICE("p"), piece->bytes}, 2);
	known = memo_get(&piece->name, memory);
	if (known.size)
		piece->result = guard_allocated(guard, arena_copy(guard->arena, known));
	return known.data || is_blank(piece->bytes);
}

/* Returns the end of the list. */
static struct hook_piece **cut(struct hook_check *check, struct hook_text *text, struct hook_piece **end)
{
	struct slice rest = text_slice(&text->text);
	struct hook_piece *piece;

	for (size_t shared_bytes = 0;
		rest.size > shared_bytes && (piece = guard_alloc(check->texts.editor.guard, sizeof(*piece)));) {
		const size_t own_bytes = rest.size <= PIECE_CHARACTERS
						 ? rest.size
						 : spelling_skip(rest, &(size_t){PIECE_CHARACTERS - SHARED_CHARACTERS});

		*piece = (struct hook_piece){.text = text, .shared_bytes = shared_bytes};
		shared_bytes = spelling_skip(slice_after(rest, own_bytes), &(size_t){SHARED_CHARACTERS});
		piece->bytes = slice_of(rest.data, own_bytes + shared_bytes);
		rest = slice_after(rest, own_bytes);
		*end = piece;
		end = &piece->next;
	}
	return end;
}

/* A check may run out of time, and earlier turns have most likely passed before. So has an agent's own prompt. */
static void ask_newest_first(struct hook_check *check)
{
	struct hook_question *analysis = NULL, *shields[2] = {0};
	struct hook_piece *newest[2] = {0}; /* of the turns, and of the system and its tools */

	for (struct hook_piece *piece = check->pieces; piece; piece = piece->next) {
		struct hook_piece **list = &newest[(piece->text->roles & (ROLE_SYSTEM | ROLE_DEFINITION)) != 0];

		if (recall(check, piece))
			continue;
		piece->older = *list;
		*list = piece;
	}
	for (unsigned list = 0; list < 2; list++) {
		for (struct hook_piece *piece = newest[list]; piece; piece = piece->older) {
			piece->characters = PIECE_CHARACTERS;
			spelling_skip(piece->bytes, &piece->characters);
			ask(check, piece, false, &analysis);
			if (has_shield(check))
				ask(check, piece, true, &shields[is_for_documents(check, piece)]);
		}
	}
}

void hook_check_begin(struct hook_check *check)
{
	struct hook_piece **end = &check->pieces;

	if (!hook_kinds[check->texts.hook->kind].pieces_max) {
		add_question(check);
		return;
	}
	for (struct hook_text *text = check->texts.first; text; text = text->next)
		if (text->shown_as == text)
			end = cut(check, text, end);
	if (!guard_refuses(check->texts.editor.guard))
		ask_newest_first(check);
}

/*
 * ---- joining rewritten pieces ----
 *
 * A service returns new texts without offsets. Two neighbours are joined where both have left their shared characters
 * as they were. If there is no such place, the service is asked about those characters alone. It rewrites their start
 * as in the second piece and their end as in the first, so its reply shows where the two meet.
 */

struct joint {
	size_t dropped_bytes, skipped_bytes; /* at the end of the first text, and at the start of the second */
	bool is_exact;                       /* If not, nothing is lost, but what the two disagree on is there twice. */
};

static struct slice rewritten(const struct hook_piece *piece)
{
	return piece->result.data ? piece->result : piece->bytes;
}

static struct joint find_joint(struct slice first, const struct hook_piece *piece)
{
	const struct slice shared =
		piece->seam ? rewritten(piece->seam) : slice_of(piece->bytes.data, piece->shared_bytes);
	const size_t head = spelling_common_head(shared, rewritten(piece)), tail = spelling_common_tail(shared, first);

	return (struct joint){MIN(tail, shared.size - head), head, head + tail >= shared.size};
}

static void ask_about_seams(struct hook_check *check)
{
	struct hook_question *open = NULL;

	for (struct hook_piece *before = check->pieces, *piece; before && (piece = before->next); before = piece) {
		if (piece->seam || find_joint(rewritten(before), piece).is_exact)
			continue;
		piece->seam = guard_alloc(check->texts.editor.guard, sizeof(*piece->seam));
		if (!piece->seam)
			return;
		*piece->seam = (struct hook_piece){.text = piece->text,
			.bytes = slice_of(piece->bytes.data, piece->shared_bytes),
			.characters = SHARED_CHARACTERS};
		if (hook_kinds[check->texts.hook->kind].joins)
			open = NULL; /* A seam is known to match. */
		ask(check, piece->seam, false, &open);
	}
}

static void join_pieces(struct hook_check *check)
{
	struct guard *guard = check->texts.editor.guard;
	struct text joined = {0};

	for (const struct hook_piece *piece = check->pieces; piece && !guard_refuses(guard); piece = piece->next) {
		const struct joint joint = find_joint(text_slice(&joined), piece);

		joined.size -= joint.dropped_bytes;
		guard_add(guard, &joined, slice_after(rewritten(piece), joint.skipped_bytes));
		if (piece->next && piece->next->text == piece->text)
			continue;
		if (!piece->text->is_signed && !hook_text_replace(guard, piece->text, text_slice(&joined)))
			check->verdict = HOOK_FAILS;
		joined.size = 0;
	}
}

/* ---- replies ---- */

static void remember_passed(struct hook_check *check, const struct hook_question *question)
{
	const bool finds = check->texts.hook->kind == HOOK_PRESIDIO;

	for (struct hook_piece *piece = question->pieces; piece; piece = piece->beside[question->of_shield]) {
		if (--piece->open_count || guard_refuses(check->texts.editor.guard))
			continue;
		if (finds ? piece->result.size <= MEMO_VALUE_BYTES_MAX : slice_equal(rewritten(piece), piece->bytes))
			memo_put(&piece->name, finds ? piece->result : SLICE(""));
	}
}

/* Texts may match only because they were joined, and a new text cannot be divided among them. So each is asked about.
 */
static enum hook_verdict ask_singly(struct hook_check *check, const struct hook_question *joined, bool was_denied)
{
	joined->pieces->result = SLICE_NONE;
	for (struct hook_piece *piece = joined->pieces, *next; piece; piece = next) {
		struct hook_question *question;

		next = piece->beside[joined->of_shield];
		question = ask_alone(check, piece, joined->of_shield);
		if (!question)
			return was_denied ? HOOK_DENIES : HOOK_FAILS;
		question->is_suspect = was_denied;
	}
	return HOOK_ALLOWS;
}

static enum hook_verdict read_reply(struct hook_check *check, struct hook_question *question, struct json_parser *json)
{
	const struct hook_kind_row *kind = &hook_kinds[check->texts.hook->kind];
	const size_t category_bytes = check->categories.size;
	enum hook_verdict verdict = HOOK_FAILS;

	if (question->is_answered && question->reply.size && !json_try_parse(json, text_slice(&question->reply)))
		verdict = kind->read(check, question, json);
	if (kind->joins && question->piece_count > 1 && (verdict == HOOK_DENIES || question->pieces->result.data)) {
		check->categories.size = category_bytes;
		return ask_singly(check, question, verdict == HOOK_DENIES);
	}
	if (verdict <= HOOK_REPLACES)
		remember_passed(check, question);
	/* A failure must not let pass what the service has denied. */
	return verdict == HOOK_FAILS && question->is_suspect && check->texts.hook->fails_open ? HOOK_DENIES : verdict;
}

/* With `on_failure: open` a call goes on after some pieces have failed, so the changes to the others still apply. */
void hook_check_read(struct hook_check *check, struct json_parser *json)
{
	const struct hook_settings *hook = check->texts.hook;
	struct hook_question *question = check->questions;
	enum hook_verdict verdict;

	for (check->questions = NULL; question; question = question->next) {
		verdict = read_reply(check, question, json);
		check->verdict = MAX(check->verdict, verdict);
	}
	if (check->verdict == HOOK_DENIES)
		check->questions = NULL;
	if (check->questions)
		return;
	if (hook->kind == HOOK_PRESIDIO) {
		verdict = hook_findings_apply(check);
		check->verdict = MAX(check->verdict, verdict);
	}
	check->changes &= !hook->only_flags && check->verdict != HOOK_DENIES;
	if (!check->changes)
		return;
	if (hook->kind != HOOK_PRESIDIO && check->verdict == HOOK_REPLACES)
		ask_about_seams(check);
	if (hook->kind != HOOK_PRESIDIO && !check->questions)
		join_pieces(check);
	hook_texts_begin_replacing(&check->texts);
}
