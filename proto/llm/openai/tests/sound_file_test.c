/* The durations of recordings: whole, in pieces, and damaged. */
#include "proto/llm/openai/sound_file.h"

#include "core/rand.h"
#include "core/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/param.h>

#include <cmocka.h>

enum { FILE_BYTES_MAX = 1 << 17, SEED = 1, DAMAGES = 500 };

static void add_zeros(struct text *file, size_t count)
{
	while (count--)
		text_char(file, '\0');
}

/* A chunk of odd size is padded. It has 4,000 bytes a second. */
static void write_wav_head(struct text *file)
{
	text_literal(
		file, "RIFF\0\0\0\0WAVEJUNK\3\0\0\0abc\0fmt \x12\0\0\0\1\0\1\0\xa0\x0f\0\0\xa0\x0f\0\0\1\0\x08\0\0\0");
}

static void write_wav(struct text *file)
{
	write_wav_head(file);
	text_literal(file, "data\x70\x17\0\0");
	add_zeros(file, 6000);
	text_literal(file, "LIST\0\1\0\0");
	add_zeros(file, 256);
}

static void write_piped_wav(struct text *file)
{
	write_wav_head(file);
	text_literal(file, "data\xff\xff\xff\xff");
	add_zeros(file, 10000);
}

/* It has 48,000 samples at 16 kHz. */
static void write_flac(struct text *file)
{
	text_literal(file, "fLaC\0\0\0\x22");
	add_zeros(file, 10);
	text_literal(file, "\x03\xe8\0\xf0\0\0\xbb\x80");
	add_zeros(file, 5000);
}

/* Frames of 24 ms, at 128 kbit/s and padded at 32 kbit/s, between tags. */
static void write_mp3(struct text *file)
{
	text_literal(file, "ID3\4\0\0\0\0\1\2");
	add_zeros(file, 130);
	for (unsigned i = 0; i < 50; i++) {
		text_literal(file, "\xff\xfb\x94\0");
		add_zeros(file, 380);
		text_literal(file, "\xff\xfb\x16\0");
		add_zeros(file, 93);
	}
	text_literal(file, "TAG");
	add_zeros(file, 125);
}

/* Frames of 36 ms, at 16 kHz and 32 kbit/s. */
static void write_mpeg_2(struct text *file)
{
	for (unsigned i = 0; i < 100; i++) {
		text_literal(file, "\xff\xf3\x48\0");
		add_zeros(file, 140);
	}
}

static void write_broken_mp3(struct text *file)
{
	write_mpeg_2(file);
	add_zeros(file, 20000);
}

static void write_page(struct text *file, uint64_t samples, struct slice packet)
{
	text_literal(file, "OggS\0\0");
	for (unsigned i = 0; i < 8; i++)
		text_char(file, (char)(samples >> 8 * i));
	add_zeros(file, 12);
	text_literal(file, "\2\xff\5");
	text_add(file, packet);
	add_zeros(file, 260 - packet.size);
}

static void write_opus(struct text *file)
{
	write_page(file, 0, SLICE("OpusHead"));
	write_page(file, 96000, SLICE("sound"));
	write_page(file, UINT64_MAX, SLICE("sound"));
}

static void write_vorbis(struct text *file)
{
	write_page(file, 0, SLICE("\1vorbis\0\0\0\0\1\x80\x3e\0\0"));
	write_page(file, 96000, SLICE("sound"));
}

/* The sound comes first, in a box with a wide size. It has 4,200 ticks at 600 a second. */
static void write_mp4(struct text *file)
{
	text_literal(file, "\0\0\0\x10"
			   "ftypM4A \0\0\0\0\0\0\0\1mdat\0\0\0\0\0\0\1\x10");
	add_zeros(file, 256);
	text_literal(file, "\0\0\0\x74moov\0\0\0\x6cmvhd");
	add_zeros(file, 12);
	text_literal(file, "\0\0\2\x58\0\0\x10\x68");
	add_zeros(file, 80);
}

/* As a browser writes it: without a duration, and with a segment and clusters of unknown size. */
static void write_webm(struct text *file)
{
	text_literal(file, "\x1a\x45\xdf\xa3\x87\x42\x82\x84webm\x18\x53\x80\x67\x01\xff\xff\xff\xff\xff\xff\xff");
	text_literal(file, "\x15\x49\xa9\x66\x87\x2a\xd7\xb1\x83\x0f\x42\x40");
	text_literal(file, "\x1f\x43\xb6\x75\xff\xe7\x81\0\xa3\x84\x81\0\0\x80");
	text_literal(file, "\x1f\x43\xb6\x75\xff\xe7\x82\x75\x30\xa3\x41\x04\x81\x01\xf4\x80");
	add_zeros(file, 256);
}

/* These two are pieces that begin ten minutes into a recording. */
static void write_later_opus(struct text *file)
{
	write_page(file, 0, SLICE("OpusHead"));
	for (uint64_t end_s = 601; end_s <= 610; end_s++)
		write_page(file, end_s * 48000, SLICE("sound"));
}

static void write_later_webm(struct text *file)
{
	text_literal(file, "\x1a\x45\xdf\xa3\x80\x18\x53\x80\x67\xff\x1f\x43\xb6\x75\xff\xe7\x83\x09\x27\xc0");
	text_literal(file, "\xa3\x84\x81\0\0\x80\xa3\x84\x81\x27\x10\x80");
}

static void write_text(struct text *file)
{
	text_literal(file, "This is no recording at all.");
}

static const struct {
	void (*write)(struct text *file);
	uint64_t ms;
} files[] = {
	{write_wav, 1500},
	{write_piped_wav, 2500},
	{write_flac, 3000},
	{write_mp3, 2400},
	{write_mpeg_2, 3600},
	{write_broken_mp3, 0},
	{write_opus, 2000},
	{write_vorbis, 6000},
	{write_mp4, 7000},
	{write_webm, 30500},
	{write_later_opus, 10000},
	{write_later_webm, 10000},
	{write_text, 0},
};

static struct text file_at(size_t index)
{
	static char memory[FILE_BYTES_MAX];
	struct text file = text_over(memory, sizeof(memory));

	files[index].write(&file);
	assert_false(file.full);
	return file;
}

static uint64_t ms_in_pieces(struct slice rest, size_t piece_bytes)
{
	struct sound_file recording = {0};

	for (; rest.size; rest = slice_after(rest, MIN(piece_bytes, rest.size)))
		sound_file_add(&recording, slice_of(rest.data, MIN(piece_bytes, rest.size)));
	return sound_file_ms(&recording);
}

static void test_each_format_in_any_pieces(void **)
{
	static const size_t sizes[] = {1, 2, 3, 7, 64, 1000, FILE_BYTES_MAX};

	for (size_t i = 0; i < countof(files); i++) {
		struct text file = file_at(i);

		for (size_t s = 0; s < countof(sizes); s++)
			if (ms_in_pieces(text_slice(&file), sizes[s]) != files[i].ms)
				fail_msg("file %zu in pieces of %zu: %llu ms", i, sizes[s],
					(unsigned long long)ms_in_pieces(text_slice(&file), sizes[s]));
	}
}

static void test_damaged_files_do_not_depend_on_their_pieces(void **)
{
	struct rand rand = {0};

	rand_seed(&rand, SEED);
	print_message("seed %d\n", SEED);
	for (size_t i = 0; i < countof(files); i++) {
		for (unsigned round = 0; round < DAMAGES; round++) {
			struct text file = file_at(i);

			file.size = MIN(file.size, 600);
			for (unsigned count = 0; count < 3; count++)
				file.data[rand_below(&rand, MIN(file.size, 80))] = (char)rand_below(&rand, 256);
			assert_int_equal(ms_in_pieces(text_slice(&file), 1 + rand_below(&rand, 20)),
				ms_in_pieces(text_slice(&file), FILE_BYTES_MAX));
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_format_in_any_pieces),
		cmocka_unit_test(test_damaged_files_do_not_depend_on_their_pieces),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
