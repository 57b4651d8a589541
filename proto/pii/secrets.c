/*
 * The deciders for API keys, by their prefix or the name that they are assigned to.
 *
 * A UUID counts as a secret only after a name such as `api_key` or `token`.
 */
#include "proto/pii/internal.h"

#include <assert.h>
#include <math.h>

enum { KEY_BYTES_MIN = 20, SAMPLE_BYTES = 96 };

/* A key is recognized by its head, so that a stream need not hold it back. Only a doubtful head waits for more. */
enum { HEAD_BYTES = 56 };

static const struct maker {
	const char *prefix;
	uint8_t least_bytes; /* after the prefix */
	enum {
		TOKEN,    /* letters, digits, - and _ */
		CAPITALS, /* exactly least_bytes capitals and digits */
		DOTTED,   /* tokens separated by dots */
		JWT       /* the same, if is_jwt() agrees */
	} form;
} makers[] = {
	{"sk-", 20, TOKEN}, /* OpenAI, Anthropic, OpenRouter, DeepSeek */
	{"sk_", 24, TOKEN}, /* Stripe, ElevenLabs */
	{"rk_live_", 20, TOKEN},
	{"whsec_", 24, TOKEN}, /* Stripe */
	{"AKIA", 16, CAPITALS},
	{"ASIA", 16, CAPITALS}, /* AWS */
	{"AIza", 35, TOKEN},
	{"GOCSPX-", 24, TOKEN},
	{"ya29.", 40, DOTTED}, /* Google */
	{"ghp_", 30, TOKEN},
	{"gho_", 30, TOKEN},
	{"ghu_", 30, TOKEN},
	{"ghs_", 30, TOKEN},
	{"ghr_", 30, TOKEN},
	{"github_pat_", 40, TOKEN},
	{"glpat-", 20, DOTTED}, /* GitHub, GitLab */
	{"xoxb-", 24, TOKEN},
	{"xoxp-", 24, TOKEN},
	{"xapp-", 24, TOKEN}, /* Slack */
	{"hf_", 30, TOKEN},
	{"gsk_", 40, TOKEN},
	{"r8_", 30, TOKEN}, /* Hugging Face, Groq, Replicate */
	{"xai-", 40, TOKEN},
	{"pplx-", 40, TOKEN},
	{"nvapi-", 40, TOKEN}, /* xAI, Perplexity, NVIDIA */
	{"pcsk_", 40, TOKEN},
	{"lsv2_", 32, TOKEN},
	{"tvly-", 24, TOKEN}, /* Pinecone, LangSmith, Tavily */
	{"npm_", 36, TOKEN},
	{"pypi-", 50, TOKEN},
	{"dckr_pat_", 24, TOKEN}, /* npm, PyPI, Docker */
	{"SG.", 50, DOTTED},
	{"shpat_", 32, TOKEN},
	{"sq0atp-", 22, TOKEN}, /* SendGrid, Shopify, Square */
	{"dop_v1_", 48, TOKEN},
	{"dapi", 32, TOKEN},
	{"hvs.", 24, TOKEN}, /* DigitalOcean, Databricks, Vault */
	{"lin_api_", 32, TOKEN},
	{"ntn_", 40, TOKEN},
	{"PMAK-", 50, TOKEN}, /* Linear, Notion, Postman */
	{"gw_virt_", 32, TOKEN},
	{"gw_user_", 32, TOKEN},
	{"gw_admin_", 32, TOKEN},
	{"llm_gw_", 32, TOKEN},
	{"pg_live_", 32, TOKEN}, /* tollgate */
	{"eyJ", 40, JWT},
};

void pii_print_key_prefixes(struct text *expression)
{
	for (size_t i = 0; i < countof(makers); i++)
		text_append(expression, i ? "|\\Q" : "\\Q", makers[i].prefix, "\\E");
}

static bool is_in_token(int c)
{
	return is_alnum(c) || c == '-' || c == '_';
}

static bool is_in_dotted(int c)
{
	return is_in_token(c) || c == '.';
}

static bool is_point(int c)
{
	return c == '.';
}

static bool is_padding(int c)
{
	return c == '=';
}

static bool is_capital_or_digit(int c)
{
	return is_upper(c) || is_digit(c);
}

static size_t without_last_points(const struct probe *probe, size_t begin, size_t end)
{
	while (end > begin && probe->bytes[end - 1] == '.')
		end--;
	return end;
}

bool pii_looks_random(const struct probe *probe, size_t begin, size_t end, unsigned least_changes)
{
	const unsigned char *sample = probe->bytes + begin;
	size_t size = end - begin < SAMPLE_BYTES ? end - begin : SAMPLE_BYTES;
	uint8_t counts[256] = {0}, distinct[SAMPLE_BYTES] = {0};
	unsigned changes = 0, distinct_count = 0;
	float bits = 0;

	for (size_t i = 1; i < size && changes < least_changes; i++)
		changes += is_alnum(sample[i - 1]) && is_alnum(sample[i]) && sample[i - 1] >> 5 != sample[i] >> 5;
	if (changes < least_changes || memmem(sample, size, "EXAMPLE", strlen("EXAMPLE")))
		return false;
	for (size_t i = 0; i < size; i++)
		if (counts[sample[i]]++ == 0)
			distinct[distinct_count++] = sample[i];
	for (size_t i = 0; i < distinct_count; i++)
		bits += counts[distinct[i]] * log2f((float)size / counts[distinct[i]]);
	return bits >= 2.5f * (float)size;
}

/* Other base64 JSON begins with eyJ too. A JWT starts with a header field, or has a JSON second part, or a third. */
static bool is_jwt(struct probe *probe, size_t begin)
{
	static const char *const headers[] = {"eyJhbGci", "eyJ0eXAi", "eyJraWQi"}; /* {"alg", {"typ", {"kid" */
	size_t end;

	for (size_t i = 0; i < countof(headers); i++)
		if (peek_word(probe, begin, headers[i]))
			return true;
	end = skip(probe, begin, is_in_token, PII_VALUE_BYTES_MAX);
	if (peek(probe, end) != '.')
		return false;
	if (peek_word(probe, end, ".eyJ"))
		return true;
	end = skip(probe, end + 1, is_in_token, PII_VALUE_BYTES_MAX);
	return peek(probe, end) == '.' && is_in_token(peek(probe, skip(probe, end, is_point, KEY_BYTES_MIN)));
}

static bool accept_head(struct probe *probe, size_t begin, size_t end, enum pii_score score, enum pii_tail tail)
{
	bool accepted = pii_accept(probe, PII_KIND_API_KEY, begin, without_last_points(probe, begin, end), score);

	probe->tail = tail;
	return accepted;
}

/* OpenSSL has thousands of names such as sk_X509_NAME_new_null. */
static bool is_function_name(struct probe *probe, size_t body, size_t end)
{
	size_t word = end;

	while (word > body && is_letter(probe->bytes[word - 1]) && !is_upper(probe->bytes[word - 1]))
		word--;
	return is_upper(probe->bytes[body]) && word < end && probe->bytes[word - 1] == '_' &&
	       !is_in_token(peek(probe, end));
}

static bool decide_prefixed(struct probe *probe, size_t begin, const struct maker *maker)
{
	static bool (*const alphabets[])(int c) = {
		[TOKEN] = is_in_token, [CAPITALS] = is_capital_or_digit, [DOTTED] = is_in_dotted, [JWT] = is_in_dotted};
	size_t body = begin + strlen(maker->prefix);
	size_t end = skip(probe, body, alphabets[maker->form], begin + HEAD_BYTES - body);

	assert(body + maker->least_bytes <= begin + HEAD_BYTES);
	if (end - body < maker->least_bytes)
		return false;
	if (strcmp(maker->prefix, "sk_") == 0 && is_function_name(probe, body, end))
		return false;
	if (maker->form == CAPITALS)
		return end - body == maker->least_bytes && !is_alnum(peek(probe, end)) &&
		       pii_looks_random(probe, body, end, 0) &&
		       pii_accept(probe, PII_KIND_API_KEY, begin, end, SCORE_CERTAIN);
	if (!pii_looks_random(probe, body, end, 4) &&
		!pii_looks_random(probe, body, skip(probe, body, alphabets[maker->form], SAMPLE_BYTES), 4))
		return false;
	if (maker->form == JWT && !is_jwt(probe, begin))
		return false;
	return accept_head(probe, begin, end, SCORE_CERTAIN, maker->form == TOKEN ? PII_TAIL_TOKEN : PII_TAIL_DOTTED);
}

/* Digits distinguish a secret from a name such as getTokenFromTheCache. */
static bool looks_secret(struct probe *probe, size_t begin, size_t most_bytes)
{
	size_t end = without_last_points(probe, begin, skip(probe, begin, is_in_secret, most_bytes));
	unsigned digits = 0;

	for (size_t i = begin; i < end; i++)
		digits += is_digit(probe->bytes[i]);
	return end - begin >= NAMED_KEY_BYTES_MIN && digits &&
	       pii_looks_random(probe, begin, end,
		       digits > 2                    ? 6
		       : end - begin < KEY_BYTES_MIN ? 8
						     : 12);
}

bool pii_begins_secret(struct probe *probe, size_t begin)
{
	return skip(probe, begin, is_in_secret, NAMED_KEY_BYTES_MIN) == begin + NAMED_KEY_BYTES_MIN &&
	       (looks_secret(probe, begin, HEAD_BYTES) || looks_secret(probe, begin, PII_VALUE_BYTES_MAX));
}

/*
 * Without quotes, what is assigned to a key's name may be a type or an expression, as ed25519.Ed25519PrivateKey is.
 * But a word that a secret follows is a key's prefix, as sb_secret_ is.
 */
bool pii_is_expression(struct probe *probe, size_t begin, struct assignment assignment)
{
	static const char *const words[] = {
		"Key", "_key", "Token", "_token", "Secret", "_secret", "Credential", "Auth"};
	size_t end;

	if (assignment.quote || assignment.of_shell)
		return false;
	end = skip(probe, begin, is_in_secret, HEAD_BYTES);
	for (size_t i = 0; i < countof(words); i++) {
		const unsigned char *word = memmem(probe->bytes + begin, end - begin, words[i], strlen(words[i]));
		size_t rest = word ? (size_t)(word - probe->bytes) + strlen(words[i]) : 0;

		if (word && !looks_secret(probe, rest, end - rest))
			return true;
	}
	return peek(probe, end) == '(';
}

static bool is_named_secret(struct probe *probe, size_t begin)
{
	struct assignment assignment = pii_read_assignment(probe, begin);

	return assignment.name >= NAME_KEY && !pii_is_expression(probe, begin, assignment);
}

/* Checks the name first, or a stream would hold back all base64. A known value is looked up whole. */
static bool decide_unprefixed(struct probe *probe, size_t begin)
{
	enum pii_score score = is_named_secret(probe, begin) ? SCORE_LIKELY : SCORE_POSSIBLE;
	enum pii_tail tail = PII_TAIL_SECRET;

	if (score == SCORE_POSSIBLE && !probe->rules->is_known)
		return false;
	if (!pii_begins_secret(probe, begin))
		return false;
	if (probe->rules->is_known)
		return pii_accept(probe, PII_KIND_API_KEY, begin, pii_follow_tail(probe, begin, &tail), score);
	return accept_head(probe, begin, begin + NAMED_KEY_BYTES_MIN, score, tail);
}

/* No key begins inside a token, so a long token is read once. */
bool pii_decide_key(struct probe *probe, size_t begin)
{
	int before = peek_back(probe, begin, 1);

	if (is_in_token(before) && is_in_token(peek_back(probe, begin, 2)))
		return false;
	if (skip(probe, begin, is_in_secret, NAMED_KEY_BYTES_MIN) != begin + NAMED_KEY_BYTES_MIN)
		return false;
	for (size_t i = 0; i < countof(makers); i++)
		if (peek_word(probe, begin, makers[i].prefix) && decide_prefixed(probe, begin, &makers[i]))
			return true;
	return !is_in_secret(before) && decide_unprefixed(probe, begin);
}

/* ---- tails: each byte that they pass is part of the match, so they need no bound ---- */

/* Dots belong to a key only if more of the key follows. */
static size_t follow_dotted(struct probe *probe, size_t end, bool (*belongs)(int c))
{
	for (;;) {
		size_t at = skip(probe, end, is_point, PII_VALUE_BYTES_MAX);
		int c = peek(probe, at);

		if (is_point(c) || !belongs(c))
			return end;
		end = at + 1;
	}
}

size_t pii_follow_tail(struct probe *probe, size_t end, enum pii_tail *tail)
{
	if (*tail == PII_TAIL_TOKEN)
		return skip(probe, end, is_in_token, SIZE_MAX);
	if (*tail == PII_TAIL_DOTTED)
		return follow_dotted(probe, end, is_in_dotted);
	if (*tail == PII_TAIL_BASE64)
		return skip(probe, end, is_base64, SIZE_MAX);
	if (*tail == PII_TAIL_SECRET)
		end = follow_dotted(probe, end, is_in_secret);
	if (is_padding(peek(probe, end)))
		*tail = PII_TAIL_PADDING;
	return skip(probe, end, is_padding, SIZE_MAX);
}
