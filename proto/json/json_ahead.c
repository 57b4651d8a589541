/* A document that was parsed ahead has a parser of its own, whose view is swapped with the borrower's. */
#include "proto/json/json_ahead.h"

#include "proto/json/json_view.h"

#include <stddef.h>
#include <stdlib.h>

struct json_ahead {
	struct json_ahead *next; /* that is lent to the same parser */
	struct slice document;
	struct json_parser *own; /* NULL: the parse failed */
	int result;
	struct json_error error;
};

struct json_ahead *json_ahead_parse(struct slice document, uint32_t values_max)
{
	struct json_ahead *ahead = calloc(1, sizeof(*ahead));
	struct json_parser *own = ahead ? json_parser_open(document.size) : NULL;

	if (!own) {
		free(ahead);
		return NULL;
	}
	ahead->document = document;
	ahead->result = json_parse_bounded(own, document, values_max, &ahead->error);
	if (ahead->result) {
		json_parser_close(own);
		return ahead;
	}
	json_write_texts(own);
	(void)json_find_repeats(own); /* whoever needs them asks again, and hears of a failure then */
	ahead->own = own;
	return ahead;
}

void json_ahead_free(struct json_ahead *ahead)
{
	if (ahead)
		json_parser_close(ahead->own);
	free(ahead);
}

static void swap_views(struct json_parser *a, struct json_parser *b)
{
	char view[offsetof(struct json_parser, generation)];

	memcpy(view, a, sizeof(view));
	memcpy(a, b, sizeof(view));
	memcpy(b, view, sizeof(view));
}

static void put_back(struct json_parser *p)
{
	swap_views(p, p->shown->own);
	p->shown = NULL;
	p->node_count = 0;
}

bool json_ahead_show(struct json_parser *p, struct slice document, int *result, struct json_error *error)
{
	struct json_ahead *ahead = p->lent;

	if (p->shown)
		put_back(p);
	while (ahead && (ahead->document.data != document.data || ahead->document.size != document.size))
		ahead = ahead->next;
	if (!ahead || !document.size || document.size > p->max_bytes)
		return false;
	*result = ahead->result;
	if (ahead->own) {
		swap_views(p, ahead->own);
		p->shown = ahead;
	} else {
		*error = ahead->error;
		p->node_count = 0;
		ahead->document.size = 0; /* the caller may repair the bytes, and try again */
	}
	return true;
}

void json_ahead_lend(struct json_ahead *ahead, struct json_parser *p)
{
	ahead->next = p->lent;
	p->lent = ahead;
}

void json_ahead_withdraw(struct json_ahead *ahead, struct json_parser *p)
{
	struct json_ahead **at = &p->lent;

	if (p->shown == ahead) {
		put_back(p);
		p->generation++;
	}
	while (*at != ahead)
		at = &(*at)->next;
	*at = ahead->next;
}

bool json_ahead_is_shown(const struct json_ahead *ahead, const struct json_parser *p)
{
	return p->shown == ahead;
}

struct json_parser *json_ahead_view(struct json_ahead *ahead)
{
	return ahead->own;
}
