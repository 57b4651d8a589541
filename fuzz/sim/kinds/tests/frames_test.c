/* The actors' own WebSocket frames: the examples of RFC 6455, what is refused, and every form of a length. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "fuzz/sim/kinds/frames.h"

/* Feeds one byte at a time. What was found, as text: a message in brackets, a Close frame's code, ! for a fault. */
static void expect(struct slice input, enum frame_sender sender, struct slice wanted)
{
	struct frames frames = {.in_message = false};
	enum frames_found found = FRAMES_MORE;
	struct bytes seen = {0};

	for (size_t i = 0; i < input.size && found != FRAMES_BAD; i++) {
		bytes_add(&frames.input, slice_of(input.data + i, 1));
		found = frames_next(&frames, sender);
		if (found == FRAMES_TEXT)
			bytes_print(&seen, "[%.*s]", (int)frames.message.size, frames.message.data);
		if (found == FRAMES_CLOSE)
			bytes_print(&seen, "%u", frames.close_code);
		if (found == FRAMES_BAD)
			bytes_print(&seen, "!");
	}
	assert_true(slice_equal(bytes_slice(&seen), wanted));
	bytes_free(&seen);
	frames_free(&frames);
}

static void test_examples(void **)
{
	expect(SLICE("\x81\x05Hello"), FROM_SERVER, SLICE("[Hello]"));
	expect(SLICE("\x81\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58"), FROM_CLIENT, SLICE("[Hello]"));
	expect(SLICE("\x01\x03Hel\x89\x01p\x80\x02lo\x88\x02\x03\xe9"), FROM_SERVER, SLICE("[Hello]1001"));
}

static void test_faults(void **)
{
	expect(SLICE("\x81\x01x"), FROM_CLIENT, SLICE("!"));          /* not masked */
	expect(SLICE("\x81\x81mmmmx"), FROM_SERVER, SLICE("!"));      /* masked */
	expect(SLICE("\x81\x7e\x00\x01x"), FROM_SERVER, SLICE("!"));  /* a long form of a short length */
	expect(SLICE("\xc1\x01x"), FROM_SERVER, SLICE("!"));          /* a reserved bit */
	expect(SLICE("\x80\x01x"), FROM_SERVER, SLICE("!"));          /* continues nothing */
	expect(SLICE("\x01\x01x\x81\x01y"), FROM_SERVER, SLICE("!")); /* begins within a message */
	expect(SLICE("\x09\x00"), FROM_SERVER, SLICE("!"));           /* a split ping */
}

static void test_lengths(void **)
{
	static const int sizes[] = {1, 125, 126, 65535, 65536};

	for (size_t i = 0; i < countof(sizes); i++) {
		struct bytes wanted = {0}, whole = {0}, split = {0};

		bytes_print(&wanted, "[%0*d]", sizes[i], 7);
		frames_add_text(&whole, slice_of(wanted.data + 1, wanted.size - 2), FROM_CLIENT, 0);
		expect(bytes_slice(&whole), FROM_CLIENT, bytes_slice(&wanted));
		frames_add_text(&split, slice_of(wanted.data + 1, wanted.size - 2), FROM_SERVER, 1);
		expect(bytes_slice(&split), FROM_SERVER, bytes_slice(&wanted));
		bytes_free(&wanted);
		bytes_free(&whole);
		bytes_free(&split);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_examples), cmocka_unit_test(test_faults), cmocka_unit_test(test_lengths)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
