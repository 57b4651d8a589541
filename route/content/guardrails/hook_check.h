/*
 * One hook's check of a request or a response: from its texts to questions, and from their replies to a verdict.
 *
 *   a walk with texts.editor -> hook_check_begin() -> the owner sends `questions` -> hook_check_read() -> a verdict
 *
 * Reading may leave new questions, and then the last two steps are repeated. A service gets each text in pieces that
 * overlap, and no piece that the memory knows.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_HOOK_CHECK_H
#define ROUTE_CONTENT_GUARDRAILS_HOOK_CHECK_H

#include "route/content/guardrails/hook_texts.h"

enum { HOOK_QUESTION_PIECES_MAX = 10 };

struct hook_piece {
	struct hook_piece *next;
	struct hook_text *text;
	struct slice bytes;
	size_t characters, shared_bytes; /* the latter with the piece before */
	struct hook_piece *seam;         /* those shared bytes alone; NULL: the service was not asked about them */
	struct memo_name name;
	unsigned open_count; /* its questions that have not passed */
	struct slice result; /* its new text, or packed findings; NULL data: neither */
};

/* One HTTP request. */
struct hook_question {
	struct hook_question *next;
	struct hook_piece *pieces[HOOK_QUESTION_PIECES_MAX];
	unsigned piece_count;
	size_t characters;
	bool of_shield;
	struct text path, body;
	struct text lines, reply; /* the owner writes these two, and `is_answered` after a whole reply with 2xx */
	bool is_answered;
};

struct hook_check { /* Set `texts` and the next two members, and zero the rest. */
	struct hook_texts texts;
	struct slice facts;      /* the first members of a question to a hook of the operator's */
	struct memo_name memory; /* has all that a verdict depends on, except the piece */
	struct hook_piece *pieces;
	struct hook_question *questions, *latest;
	unsigned question_count;
	enum hook_verdict verdict;
	bool changes; /* texts.editor is ready for the second walk; also after some pieces have failed */
	struct slice reason;
	struct text categories; /* as in struct hook_report */
};

void hook_check_begin(struct hook_check *check);
void hook_check_read(struct hook_check *check, struct json_parser *json); /* not the guard's own parser */

/* ---- hook_kinds.c ---- */

struct hook_kind_row {
	void (*write)(struct hook_check *check, struct hook_question *question); /* its path and its body */
	enum hook_verdict (*read)(
		struct hook_check *check, struct hook_question *question, const struct json_parser *reply);
	unsigned pieces_max;     /* of a question; 0: one question has all texts, whole */
	struct slice key_header; /* NULL data: a provider's key goes where its own calls have it */
};

extern const struct hook_kind_row hook_kinds[HOOK_KINDS];

void hook_check_add_category(struct hook_check *check, struct slice name);
size_t hook_skip_characters(struct slice text, size_t *count); /* returns their bytes; lowers `count` to those there */

/* ---- hook_findings.c: for a service that finds personal data ---- */

void hook_findings_pack(struct packer *findings, size_t begin, size_t end, unsigned entity); /* bytes of a piece */
enum hook_verdict hook_findings_apply(struct hook_check *check);
struct slice hook_findings_redact_copy(
	struct guard *guard, const struct json_parser *copy); /* of a turn that is kept */

#endif
