/* Reads hexadecimal digits of either case. text_hex() writes them. */
#ifndef CORE_HEX_H
#define CORE_HEX_H

#include <stddef.h>

/* The value of one digit, or -1. */
static inline int hex_digit(int c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	c |= 0x20;
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* The value of `count` digits, at most seven, or -1. It reads nothing after the first byte that is no digit. */
static inline int hex_number(const char *digits, size_t count)
{
	int value = 0;

	for (size_t i = 0; i < count; i++) {
		int digit = hex_digit(digits[i]);

		if (digit < 0)
			return -1;
		value = 16 * value + digit;
	}
	return value;
}

#endif
