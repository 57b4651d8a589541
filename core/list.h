/*
 * Intrusive doubly linked list: a head and its members are all `struct list`. A member belongs to at most one list; an
 * unlinked one points to itself, so list_remove() is safe to call twice.
 */
#ifndef CORE_LIST_H
#define CORE_LIST_H

#include <stdbool.h>
#include <stddef.h>

struct list {
	struct list *next, *prev;
};

#define container_of(pointer, type, member) ((type *)(void *)((char *)(pointer)-offsetof(type, member)))

static inline void list_init(struct list *l)
{
	l->next = l->prev = l;
}

static inline bool list_empty(const struct list *l)
{
	return l->next == l;
}

static inline void list_append(struct list *head, struct list *member)
{
	member->prev = head->prev;
	member->next = head;
	head->prev->next = member;
	head->prev = member;
}

static inline void list_prepend(struct list *head, struct list *member)
{
	list_append(head->next, member);
}

static inline void list_remove(struct list *member)
{
	member->prev->next = member->next;
	member->next->prev = member->prev;
	list_init(member);
}

/* Moves all members of `from` to the end of `head`. */
static inline void list_append_all(struct list *head, struct list *from)
{
	if (list_empty(from))
		return;
	from->next->prev = head->prev;
	head->prev->next = from->next;
	from->prev->next = head;
	head->prev = from->prev;
	list_init(from);
}

/* Unlinks and returns the first member, or NULL. */
static inline struct list *list_take_first(struct list *head)
{
	struct list *first = head->next;

	if (first == head)
		return NULL;
	list_remove(first);
	return first;
}

/* For the loops below: the struct that has `link` at `offset`. NULL if `link` is `end`. */
static inline void *list_item(struct list *link, const struct list *end, size_t offset)
{
	return link == end ? NULL : (char *)link - offset;
}

/* These loops declare `item`, a pointer to each `type` that is linked by its `member`. They evaluate `head` often. */
#define list_for_each(item, head, type, member)                                                                        \
	for (type *item = list_item((head)->next, head, offsetof(type, member)); item;                                 \
		item = list_item(item->member.next, head, offsetof(type, member)))

#define list_for_each_reverse(item, head, type, member)                                                                \
	for (type *item = list_item((head)->prev, head, offsetof(type, member)); item;                                 \
		item = list_item(item->member.prev, head, offsetof(type, member)))

/* The body may unlink or free `item`, but not the one after it. */
#define list_for_each_safe(item, head, type, member)                                                                   \
	for (type *item = list_item((head)->next, head, offsetof(type, member)), *item##_after = NULL;                 \
		item && (item##_after = list_item(item->member.next, head, offsetof(type, member)), true);             \
		item = item##_after)

/* Unlinks the first item before each pass, until the list is empty. The body may change the list. */
#define list_take_each(item, head, type, member)                                                                       \
	for (type *item; (item = list_item(list_take_first(head), NULL, offsetof(type, member)));)

#endif
