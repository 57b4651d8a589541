/* The words around a value, which raise or lower its score. A listed word that ends in `*` matches as a prefix. */
#include "proto/pii/internal.h"

enum { BEFORE_BYTES = CONTEXT_BYTES - 1, AFTER_BYTES = 24, CUE_BYTES_MIN = 2 };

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

static bool is_listed(const char *const *list, const unsigned char *word, size_t size)
{
	if (size < CUE_BYTES_MIN)
		return false;
	for (int first = to_lower(word[0]); list && *list; list++) {
		const unsigned char *cue = (const unsigned char *)*list;
		size_t same = 1;

		if (cue[0] != first)
			continue;
		while (same < size && cue[same] == to_lower(word[same]))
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

/* "My number" suggests a phone number, while "number" alone could be anything. */
static bool is_owned_number(const unsigned char *word, size_t size, size_t bytes_to_value)
{
	static const char *const owners[] = {"my", "our", "your", "his", "her", "their", NULL};

	return slice_starts_with(slice_of(word + size, bytes_to_value), SLICE(" number")) &&
	       is_listed(owners, word, size);
}

/* A word for the kind cancels a label in its clause ("the card for this order is 4111…"), except for phones. */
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
				return !lowered ? 1 : kind == PII_KIND_PHONE ? -1 : 0;
			lowered |= in_label && is_listed(lowering, word, word_end - at);
			in_label = in_label && is_listed(fillers, word, word_end - at);
			word_end = at;
		}
	}
	return lowered ? -1 : 0;
}

/* Looks for a cue after the value, up to the end of the clause: "… is my mobile", "… (fax)". */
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

/* Accepts "Work phone" and "Tel. no", but not "phone id". */
bool pii_is_phone_heading(const struct probe *probe, size_t begin, size_t end)
{
	static const char *const nouns[] = {"phone", "phones", "phonenumber", "telephone", "tel", "telefon*", "tél*",
		"teléf*", "mobile", "mobil", "móvil", "cell", "cellphone", "celular", "handy", "fax", "whatsapp",
		"msisdn", "rufnummer", "тел*", "Тел*", "電話*", "电话*", "手机*", NULL};
	static const char *const endings[] = {"number", "no", "nr", "num", "home", "work", "office", NULL};

	for (size_t at = end, word_end = end; at-- > begin;) {
		if (!is_in_word(probe->bytes[at])) {
			word_end = at;
		} else if (begins_word(probe, at)) {
			if (!is_listed(endings, probe->bytes + at, word_end - at))
				return is_listed(nouns, probe->bytes + at, word_end - at);
			word_end = at;
		}
	}
	return false;
}

bool pii_has_any(struct slice text, const char *const *parts)
{
	for (; *parts; parts++)
		for (size_t at = 0, size = strlen(*parts); at + size <= text.size; at++)
			if (to_lower(text.data[at]) == **parts &&
				slice_equal_nocase(slice_of(text.data + at, size), slice_of(*parts, size)))
				return true;
	return false;
}

bool pii_is_known(const struct probe *probe, enum pii_kind kind, size_t begin, size_t end)
{
	const struct pii_rules *rules = probe->rules;

	return rules->is_known && rules->is_known(rules->context, kind, slice_of(probe->bytes + begin, end - begin));
}

static bool words_agree(struct probe *probe, enum pii_kind kind, size_t begin, size_t end, enum pii_score score)
{
	int weight =
		kind == PII_KIND_API_KEY ? 0 : weigh_before(probe, kind, begin); /* a key's decider reads its name */

	if ((int)score + weight >= SCORE_LIKELY)
		return true;
	return weight == 0 && raising[kind] && is_raised_after(probe, kind, end);
}

bool pii_accept(struct probe *probe, enum pii_kind kind, size_t begin, size_t end, enum pii_score score)
{
	probe->match = (struct pii_match){.begin = (uint32_t)begin,
		.end = (uint32_t)end,
		.kind = (uint8_t)kind,
		.by_words = score != SCORE_CERTAIN};
	probe->tail = PII_TAIL_NONE;
	return score == SCORE_CERTAIN || words_agree(probe, kind, begin, end, score) ||
	       pii_is_known(probe, kind, begin, end);
}
