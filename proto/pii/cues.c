/* The words around a value, which raise or lower its score. A word that ends in `*` stands for all that begin so. */
#include "proto/pii/internal.h"

enum { BEFORE_BYTES = CONTEXT_BYTES - 1, AFTER_BYTES = 24, ASSIGNMENT_BYTES = 8 };

static const char *const phone_words[] = {"phone*", "tel", "telef*", "teleph*", "tél*", "teléf*", "tlf", "ph", "mob",
	"mobil*", "móvil", "cell", "cellphone", "cellulare", "celular", "handy*", "portable", "call*", "dial*", "ring",
	"text", "sms", "whatsapp", "whats" /* App */, "llám*", "fax*", "contact*", "reach", "hotline", "helpline",
	"landline", "voicemail", "office", "desk", "rufnummer", "anruf*", "erreich*", "appel*", "llam*", "chiam*",
	"тел*", "Тел*", "電話*", "电话*", "手机*", NULL};
static const char *const ssn_words[] = {"ssn*", "ss", "social", "taxpayer", "tin", NULL};
static const char *const card_words[] = {"card*", "cc", "credit*", "debit", "visa", "mastercard", "maestro", "amex",
	"pan", "karte*", "kreditkarte*", "carte", "carta", "tarjeta", NULL};
static const char *const *const raising[PII_KIND_CUSTOM] = {
	[PII_KIND_PHONE] = phone_words, [PII_KIND_SSN] = ssn_words, [PII_KIND_CARD] = card_words};

/* These count only as the value's own label: "for my order, use 4111…" is a card. */
static const char *const lowering[] = {"order", "invoice", "tracking", "ticket", "case", "ref", "reference", "serial",
	"sku", "part", "item", "isbn", "ean", "imei", "barcode", "transaction", "timestamp", "seed", "version", "build",
	"release", "section", NULL};
static const char *const fillers[] = {"number", "no", "nr", "id", "code", "is", "was", NULL};

/* Names that a secret is assigned to. A space stands for one separator or none. */
static const char *const secret_names[] = {"api key", "access key", "secret key", "private key", "account key",
	"subscription key", "api token", "auth token", "access token", "refresh token", "session token", "secret",
	"bearer"};

static int lower(int c)
{
	return is_upper(c) ? c | 0x20 : c;
}

static bool is_listed(const char *const *list, const unsigned char *word, size_t size)
{
	for (int first = lower(word[0]); list && *list; list++) {
		const unsigned char *cue = (const unsigned char *)*list;
		size_t same = 1;

		if (cue[0] != first)
			continue;
		while (same < size && cue[same] == lower(word[same]))
			same++;
		if (cue[same] == '*' || (!cue[same] && same == size))
			return true;
	}
	return false;
}

static bool is_in_word(int c)
{
	return is_letter(c) || c >= 0x80;
}

/* homePhone is two words. */
static bool begins_word(const struct probe *probe, size_t at)
{
	int before = peek_back(probe, at, 1);

	return !is_in_word(before) || (is_upper(probe->bytes[at]) && !is_upper(before));
}

/* "My number" is a phone's, where "number" alone is anything's. */
static bool is_owned_number(const unsigned char *word, size_t size, size_t bytes_to_value)
{
	static const char *const owners[] = {"my", "our", "your", "his", "her", "their", NULL};

	return slice_starts_with(slice_of(word + size, bytes_to_value), SLICE(" number")) &&
	       is_listed(owners, word, size);
}

/* A word for the kind cancels a label in its own clause: "the card for this order is 4111…". */
static int weigh_before(const struct probe *probe, enum pii_kind kind, size_t at)
{
	size_t first = at > BEFORE_BYTES ? at - BEFORE_BYTES : 0, word_end = at, value = at;
	bool in_label = true, lowered = false;

	while (at-- > first) {
		const unsigned char *word = probe->bytes + at;

		if (!is_in_word(*word)) {
			if (lowered && (is_any(*word, ".,;\n") || is_digit(*word)))
				break;
			in_label = in_label && !is_any(*word, ",;\n") && !is_digit(*word);
			word_end = at;
		} else if (begins_word(probe, at)) {
			if (is_listed(raising[kind], word, word_end - at) ||
				(kind == PII_KIND_PHONE && is_owned_number(word, word_end - at, value - word_end)))
				return lowered ? 0 : 1;
			lowered |= in_label && is_listed(lowering, word, word_end - at);
			in_label = in_label && is_listed(fillers, word, word_end - at);
			word_end = at;
		}
	}
	return lowered ? -1 : 0;
}

/* To the end of the sentence: "… is my mobile", "… (fax)". */
static bool is_raised_after(struct probe *probe, enum pii_kind kind, size_t at)
{
	for (size_t last = at + AFTER_BYTES; at < last && !is_any(peek(probe, at), ".,;\n\"");) {
		size_t end = skip(probe, at, is_in_word, AFTER_BYTES);

		if (end > at && is_listed(raising[kind], probe->bytes + at, end - at))
			return true;
		at = end > at ? end : at + 1;
	}
	return false;
}

static bool ends_with_name(const struct probe *probe, size_t at, const char *name)
{
	for (size_t left = strlen(name); left--;) {
		int c = lower(peek_back(probe, at, 1));

		if (name[left] == ' ')
			at -= is_any(c, "_- ");
		else if (c == name[left])
			at--;
		else
			return false;
	}
	return true;
}

bool pii_is_assigned_secret(const struct probe *probe, size_t begin)
{
	size_t at = begin;

	while (begin - at < ASSIGNMENT_BYTES && is_any(peek_back(probe, at, 1), " \"'`:="))
		at--;
	if (at == begin)
		return false;
	if (at >= 3 && memcmp(probe->bytes + at - 3, " is", 3) == 0)
		at -= 3;
	for (size_t i = 0; i < COUNT_OF(secret_names); i++)
		if (ends_with_name(probe, at, secret_names[i]))
			return true;
	return false;
}

static bool words_agree(struct probe *probe, enum pii_kind kind, size_t begin, size_t end, enum score score)
{
	int weight = kind == PII_KIND_API_KEY ? pii_is_assigned_secret(probe, begin) : weigh_before(probe, kind, begin);

	if ((int)score + weight >= SCORE_LIKELY)
		return true;
	return weight == 0 && raising[kind] && is_raised_after(probe, kind, end);
}

bool pii_accept(struct probe *probe, enum pii_kind kind, size_t begin, size_t end, enum score score)
{
	const struct pii_rules *rules = probe->rules;

	probe->match = (struct pii_match){.begin = (uint32_t)begin,
		.end = (uint32_t)end,
		.kind = (uint8_t)kind,
		.by_words = score != SCORE_CERTAIN};
	probe->tail = PII_TAIL_NONE;
	if (score == SCORE_CERTAIN || words_agree(probe, kind, begin, end, score))
		return true;
	return rules->is_known && rules->is_known(rules->context, slice_of(probe->bytes + begin, end - begin));
}
