/*
 * A view of bytes that somebody else owns. Never NUL-terminated, may hold NUL. Passed by value; lives no longer than
 * the memory it points to, which the function or field that hands one out names.
 */
#ifndef CORE_SLICE_H
#define CORE_SLICE_H

#include <ctype.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

struct slice {
	const char *data; /* may be NULL when size is 0 */
	size_t size;
};

/* A slice of a string literal, without its NUL. */
#define SLICE(literal) ((struct slice){"" literal, sizeof(literal) - 1})

/* The same where a constant is needed: in a table. */
#define SLICE_INIT(literal)                                                                                            \
	{                                                                                                              \
		"" literal, sizeof(literal) - 1                                                                        \
	}

/* Absent, as opposed to empty. */
#define SLICE_NONE ((struct slice){NULL, 0})

static inline struct slice slice_of(const void *data, size_t size)
{
	return (struct slice){(const char *)data, size};
}

static inline struct slice slice_of_string(const char *string)
{
	return string ? slice_of(string, strlen(string)) : slice_of(NULL, 0);
}

/* Absent if the string is NULL or empty. */
static inline struct slice slice_of_nonempty(const char *string)
{
	return slice_of_string(string && string[0] ? string : NULL);
}

static inline bool slice_equal(struct slice a, struct slice b)
{
	return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

/* ASCII only, as header names and schemes compare. */
static inline bool slice_equal_nocase(struct slice a, struct slice b)
{
	return a.size == b.size && (a.size == 0 || strncasecmp(a.data, b.data, a.size) == 0);
}

/* Orders by bytes, as memcmp() does. A prefix comes before the longer slice. */
static inline int slice_compare(struct slice a, struct slice b)
{
	int order = a.size && b.size ? memcmp(a.data, b.data, a.size < b.size ? a.size : b.size) : 0;

	return order ? order : (a.size > b.size) - (a.size < b.size);
}

static inline bool slice_starts_with(struct slice s, struct slice prefix)
{
	return s.size >= prefix.size && (prefix.size == 0 || memcmp(s.data, prefix.data, prefix.size) == 0);
}

static inline bool slice_starts_with_nocase(struct slice s, struct slice prefix)
{
	return s.size >= prefix.size && slice_equal_nocase(slice_of(s.data, prefix.size), prefix);
}

static inline bool slice_ends_with(struct slice s, struct slice suffix)
{
	return s.size >= suffix.size && slice_equal(slice_of(s.data + (s.size - suffix.size), suffix.size), suffix);
}

static inline bool slice_contains(struct slice s, struct slice part)
{
	return s.size && memmem(s.data, s.size, part.data, part.size);
}

/* What is left of `s` after its first `count` bytes; empty when there are fewer. */
static inline struct slice slice_after(struct slice s, size_t count)
{
	if (count < s.size)
		return slice_of(s.data + count, s.size - count);
	return slice_of((const char *)((uintptr_t)s.data + s.size), 0); /* C23 does not define NULL + 0 */
}

/* Takes what stands before the first `separator` off `*rest`, with the separator; without one all, leaving NULL data.
 */
static inline struct slice slice_cut(struct slice *rest, char separator)
{
	const char *at = rest->size ? (const char *)memchr(rest->data, separator, rest->size) : NULL;
	struct slice first = at ? slice_of(rest->data, (size_t)(at - rest->data)) : *rest;

	*rest = at ? slice_after(*rest, first.size + 1) : slice_of(NULL, 0);
	return first;
}

/* Removes spaces and tabs from both ends. */
static inline struct slice slice_trim(struct slice s)
{
	while (s.size && (s.data[s.size - 1] == ' ' || s.data[s.size - 1] == '\t'))
		s.size--;
	while (s.size && (s.data[0] == ' ' || s.data[0] == '\t'))
		s = slice_after(s, 1);
	return s;
}

/* Removes `characters`, and NUL, from both ends. */
static inline struct slice slice_strip(struct slice s, const char *characters)
{
	while (s.size && strchr(characters, s.data[0]))
		s = slice_after(s, 1);
	while (s.size && strchr(characters, s.data[s.size - 1]))
		s.size--;
	return s;
}

/* Reads 1 to `digits_max` decimal digits and nothing else. `digits_max` is at most 19, so the number fits. */
static inline bool slice_decimal(struct slice digits, size_t digits_max, uint64_t *number)
{
	*number = 0;
	if (!digits.size || digits.size > digits_max)
		return false;
	for (size_t i = 0; i < digits.size; i++) {
		if (digits.data[i] < '0' || digits.data[i] > '9')
			return false;
		*number = *number * 10 + (uint64_t)(digits.data[i] - '0');
	}
	return true;
}

/* Whether `s` equals one of `names`. The list ends with NULL, or is NULL. */
static inline bool slice_is_among(struct slice s, const char *const *names)
{
	while (names && *names && !slice_equal(s, slice_of_string(*names)))
		names++;
	return names && *names;
}

static inline bool slices_contain(const struct slice *slices, size_t count, struct slice s)
{
	for (size_t i = 0; i < count; i++)
		if (slice_equal(s, slices[i]))
			return true;
	return false;
}

/* Whether `item` is one of the parts of `list` between its separators. */
static inline bool slice_lists(struct slice list, char separator, struct slice item)
{
	while (list.size)
		if (slice_equal(slice_cut(&list, separator), item))
			return true;
	return false;
}

/* Whether `s` has only letters, digits and the characters of `besides`. */
static inline bool slice_is_alnum_or(struct slice s, const char *besides)
{
	for (size_t i = 0; i < s.size; i++)
		if (!isalnum((unsigned char)s.data[i]) && (!s.data[i] || !strchr(besides, s.data[i])))
			return false;
	return true;
}

/* The place of `s` in `names`, which ends with NULL; -1 if it is not there. */
static inline int slice_index_in(struct slice s, const char *const *names)
{
	for (int i = 0; names[i]; i++)
		if (slice_equal(s, slice_of_string(names[i])))
			return i;
	return -1;
}

#endif
