/* The AES-GCM of Intel's library, through wolfSSL: against the published vectors, and against wolfSSL's own. */
#include "tls/gcm.h"

#include "core/hex.h"
#include "core/rand.h"
#include "tls/entropy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>

#include <cmocka.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/aes.h>
#include <wolfssl/wolfcrypt/error-crypt.h>

enum { NONCE_BYTES = 12, TAG_BYTES = 16, SEED = 20261229 };
enum { PAGE_BYTES = 4096, AREA_BYTES = 5 * PAGE_BYTES, LARGE_BYTES = 3 << 20 };

#define ZEROS "00000000000000000000000000000000"
#define KEY "feffe9928665731c6d6a8f9467308308"
#define NONCE "cafebabefacedbaddecaf888"
#define ASSOCIATED "feedfacedeadbeeffeedfacedeadbeefabaddad2"
#define PLAIN                                                                                                          \
	"d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a72"                                             \
	"1c3c0c95956809532fcf0e2449a6b525b16aedf5aa0de657ba637b39"

/* Test cases 1, 2, 4, 13, 14, 16 and 17 of McGrew and Viega, "The Galois/Counter Mode of Operation". */
static const struct vector {
	const char *key, *nonce, *associated, *plain, *sealed, *tag;
} vectors[] = {
	{ZEROS, &ZEROS[8], "", "", "", "58e2fccefa7e3061367f1d57a4e7455a"},
	{ZEROS, &ZEROS[8], "", ZEROS, "0388dace60b6a392f328c2b971b2fe78", "ab6e47d42cec13bdf53a67b21257bddf"},
	{KEY, NONCE, ASSOCIATED, PLAIN,
		"42831ec2217774244b7221b784d0d49ce3aa212f2c02a4e035c17e2329aca12e"
		"21d514b25466931c7d8f6a5aac84aa051ba30b396a0aac973d58e091",
		"5bc94fbc3221a5db94fae95ae7121a47"},
	{ZEROS ZEROS, &ZEROS[8], "", "", "", "530f8afbc74536b9a963b4f1c4cb738b"},
	{ZEROS ZEROS, &ZEROS[8], "", ZEROS, "cea7403d4d606b6e074ec5d3baf39d18", "d0d1c8a799996bf0265b98b5d48ab919"},
	{KEY KEY, NONCE, ASSOCIATED, PLAIN,
		"522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa"
		"8cb08e48590dbb3da7b08b1056828838c5f61e6393ba7a0abcc9f662",
		"76fc6ece0f4e1768cddf8853bb2d551b"},
	/* wolfSSL handles a nonce of another size itself, with the same key. */
	{KEY KEY, "cafebabefacedbad", ASSOCIATED, PLAIN,
		"c3762df1ca787d32ae47c13bf19844cbaf1ae14d0b976afac52ff7d79bba9de0"
		"feb582d33934a4f0954cc2363bc73f7862ac430e64abe499f47c9b1f",
		"3a337dbf46a792c45e454913fe2ea8f2"},
};

static struct rand generator;
static enum tls_gcm_width width;

struct bytes {
	byte data[64];
	word32 size;
};

static struct bytes from_hex(const char *digits)
{
	struct bytes bytes = {.size = (word32)strlen(digits) / 2};

	for (word32 i = 0; i < bytes.size; i++)
		bytes.data[i] = (byte)hex_number(digits + 2 * i, 2);
	return bytes;
}

static void set_key(Aes *aes, const byte *key, word32 key_bytes, bool with_library)
{
	wc_AesGcmSetEngine(NULL);
	if (with_library && !tls_gcm_set_up(width))
		skip();
	assert_int_equal(wc_AesInit(aes, NULL, INVALID_DEVID), 0);
	assert_int_equal(wc_AesGcmSetKey(aes, key, key_bytes), 0);
	assert_int_equal(aes->gcm.engine != NULL, with_library);
}

/* Lies between two pages that cannot be touched, since no sanitizer sees what assembly does. */
static byte *area(size_t size)
{
	byte *pages = mmap(NULL, size + 2 * PAGE_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	assert_true(pages != MAP_FAILED);
	assert_int_equal(mprotect(pages + PAGE_BYTES, size, PROT_READ | PROT_WRITE), 0);
	return pages + PAGE_BYTES;
}

static byte *area_end(void)
{
	return area(AREA_BYTES) + AREA_BYTES;
}

static byte *random_bytes(byte *to, size_t size)
{
	for (size_t i = 0; i < size; i++)
		to[i] = (byte)rand_u64(&generator);
	return to;
}

static void tls_chooses_the_library_where_it_runs(void **)
{
	Aes aes;

	tls_entropy_set_up();
	assert_int_equal(wc_AesInit(&aes, NULL, INVALID_DEVID), 0);
	assert_int_equal(wc_AesGcmSetKey(&aes, from_hex(KEY).data, AES_128_KEY_SIZE), 0);
	assert_int_equal(aes.gcm.engine != NULL, tls_gcm_set_up(TLS_GCM_WIDEST));
}

static void check_vector(const struct vector *vector, bool with_library)
{
	const struct bytes key = from_hex(vector->key), nonce = from_hex(vector->nonce),
			   associated = from_hex(vector->associated), plain = from_hex(vector->plain);
	byte text[sizeof(plain.data)], tag[TAG_BYTES];
	Aes aes;

	set_key(&aes, key.data, key.size, with_library);
	assert_false(wc_AesGcmEncrypt(&aes, text, plain.data, plain.size, nonce.data, nonce.size, tag, TAG_BYTES,
		associated.data, associated.size));
	assert_memory_equal(text, from_hex(vector->sealed).data, plain.size);
	assert_memory_equal(tag, from_hex(vector->tag).data, TAG_BYTES);
	assert_false(wc_AesGcmDecrypt(&aes, text, text, plain.size, nonce.data, nonce.size, tag, TAG_BYTES,
		associated.data, associated.size));
	assert_memory_equal(text, plain.data, plain.size);
}

static void both_give_the_published_vectors(void **)
{
	for (int with_library = 0; with_library < 2; with_library++)
		for (size_t i = 0; i < countof(vectors); i++)
			check_vector(&vectors[i], with_library);
}

/* Beyond 4,080 bytes the counter's last byte carries, which the library handles apart. */
static void both_agree_at_every_size(void **)
{
	byte *const plain_end = area_end(), *const text_end = area_end(), *const associated_end = area_end();
	byte *const nonce = area_end() - NONCE_BYTES, *const tag = area_end() - TAG_BYTES;
	byte key[AES_256_KEY_SIZE], expected[AREA_BYTES], expected_tag[TAG_BYTES];
	byte padded_nonce[AES_BLOCK_SIZE] = {0}; /* wolfSSL's own routine loads a whole block */
	Aes own, library;

	random_bytes(plain_end - AREA_BYTES, AREA_BYTES);
	for (word32 size = 0; size <= AREA_BYTES; size++) {
		const word32 key_bytes = rand_below(&generator, 2) ? AES_128_KEY_SIZE : AES_256_KEY_SIZE;
		const word32 extra = (word32)rand_below(&generator, size % 8 ? 20 : 600);
		const byte *plain = plain_end - size, *associated = random_bytes(associated_end - extra, extra);
		byte *text = text_end - size;

		set_key(&own, random_bytes(key, key_bytes), key_bytes, false);
		set_key(&library, key, key_bytes, true);
		memcpy(padded_nonce, random_bytes(nonce, NONCE_BYTES), NONCE_BYTES);
		assert_false(wc_AesGcmEncrypt(&own, expected, plain, size, padded_nonce, NONCE_BYTES, expected_tag,
			TAG_BYTES, associated, extra));
		assert_false(wc_AesGcmEncrypt(
			&library, text, plain, size, nonce, NONCE_BYTES, tag, TAG_BYTES, associated, extra));
		assert_false(memcmp(text, expected, size) || memcmp(tag, expected_tag, TAG_BYTES));
		assert_false(wc_AesGcmDecrypt(
			&library, text, text, size, nonce, NONCE_BYTES, tag, TAG_BYTES, associated, extra));
		assert_false(memcmp(text, plain, size));
		if (!size)
			continue;
		memset(text, 0, size - 1);
		memset(tag, 0, TAG_BYTES);
		library.gcm.engine->encryptInner(library.gcm.engineKey, library.gcm.engine, text, plain, size - 1,
			nonce, associated, extra, tag);
		assert_false(memcmp(text, expected, size) || memcmp(tag, expected_tag, TAG_BYTES));
	}
}

/* Encrypts `size` bytes of `plain` with both, into `text` with the library, and decrypts them again. */
static void expect_agreement(byte *text, const byte *plain, word32 size, const byte *associated, word32 extra)
{
	static byte expected[LARGE_BYTES];
	byte key[AES_256_KEY_SIZE], nonce[AES_BLOCK_SIZE], tag[TAG_BYTES], expected_tag[TAG_BYTES];
	Aes own, library;

	set_key(&own, random_bytes(key, sizeof(key)), sizeof(key), false);
	set_key(&library, key, sizeof(key), true);
	random_bytes(nonce, sizeof(nonce));
	assert_false(wc_AesGcmEncrypt(
		&own, expected, plain, size, nonce, NONCE_BYTES, expected_tag, TAG_BYTES, associated, extra));
	assert_false(
		wc_AesGcmEncrypt(&library, text, plain, size, nonce, NONCE_BYTES, tag, TAG_BYTES, associated, extra));
	assert_false(memcmp(text, expected, size) || memcmp(tag, expected_tag, TAG_BYTES));
	assert_false(wc_AesGcmDecrypt(
		&library, text, expected, size, nonce, NONCE_BYTES, tag, TAG_BYTES, associated, extra));
	assert_false(memcmp(text, plain, size));
}

/* The memo passes a whole run as associated data, and a byte that did not count would pass a guardrail unread. */
static void both_agree_on_associated_data_of_every_size(void **)
{
	byte *const start = random_bytes(area(AREA_BYTES), AREA_BYTES), *const text = area(AREA_BYTES);

	for (word32 size = 0; size <= AREA_BYTES; size++) {
		expect_agreement(text, start, 0, start + AREA_BYTES - size, size);
		expect_agreement(text, start, size % 600, start, size);
	}
}

/* A stored value may be far longer than a record. Beyond 1 MiB the counter's second byte carries too. */
static void both_agree_on_megabytes(void **)
{
	byte *const plain = random_bytes(area(LARGE_BYTES), LARGE_BYTES), *const text = area(LARGE_BYTES);

	for (word32 size = (1 << 20) - 300; size < (1 << 20) + 300; size += 23)
		expect_agreement(text, plain, size, plain, size);
	expect_agreement(text, plain, LARGE_BYTES, plain, LARGE_BYTES);
}

/* Another version of the library may keep more hash keys. */
static void an_expanded_key_fits_its_place(void **)
{
	byte *const expanded = area_end() - WC_GCM_ENGINE_KEY_SIZE;
	Aes aes;

	set_key(&aes, from_hex(KEY).data, AES_128_KEY_SIZE, true);
	aes.gcm.engine->expand(expanded, aes.gcm.engine, from_hex(KEY).data);
	set_key(&aes, from_hex(KEY KEY).data, AES_256_KEY_SIZE, true);
	aes.gcm.engine->expand(expanded, aes.gcm.engine, from_hex(KEY KEY).data);
}

static void a_changed_bit_releases_no_plaintext(void **)
{
	enum { TEXT_BYTES = 300 };
	static const byte zeros[TEXT_BYTES];
	struct {
		byte nonce[NONCE_BYTES], head[5], text[TEXT_BYTES], tag[TAG_BYTES];
	} sent, got;
	Aes aes;

	set_key(&aes, from_hex(KEY).data, AES_128_KEY_SIZE, true);
	random_bytes((byte *)&sent, sizeof(sent));
	assert_false(wc_AesGcmEncrypt(&aes, sent.text, sent.text, TEXT_BYTES, sent.nonce, NONCE_BYTES, sent.tag,
		TAG_BYTES, sent.head, sizeof(sent.head)));
	for (size_t bit = 0; bit < 8 * sizeof(got); bit++) {
		got = sent;
		((byte *)&got)[bit / 8] ^= (byte)(1 << bit % 8);
		assert_int_equal(wc_AesGcmDecrypt(&aes, got.text, got.text, TEXT_BYTES, got.nonce, NONCE_BYTES, got.tag,
					 TAG_BYTES, got.head, sizeof(got.head)),
			AES_GCM_AUTH_E);
		assert_memory_equal(got.text, zeros, TEXT_BYTES);
	}
}

int main(void)
{
	const struct CMUnitTest choice[] = {cmocka_unit_test(tls_chooses_the_library_where_it_runs)};
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(both_give_the_published_vectors),
		cmocka_unit_test(both_agree_at_every_size),
		cmocka_unit_test(both_agree_on_associated_data_of_every_size),
		cmocka_unit_test(both_agree_on_megabytes),
		cmocka_unit_test(an_expanded_key_fits_its_place),
		cmocka_unit_test(a_changed_bit_releases_no_plaintext),
	};
	int failed = cmocka_run_group_tests(choice, NULL, NULL);

	print_message("seed %d\n", SEED);
	rand_seed(&generator, SEED);
	for (width = TLS_GCM_ONE_BLOCK; width <= TLS_GCM_WIDEST; width++)
		failed += cmocka_run_group_tests(tests, NULL, NULL);
	return failed;
}
