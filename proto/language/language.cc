/* See language.h. */
#include "proto/language/language.h"

#include <cstdio> /* CLD2's header needs it first */
#include <new>
#include <string_view>

#include <cld2/public/compact_lang_det.h>

/* CLD2 has two withdrawn codes, and one for a script. */
static const char *code_of(CLD2::Language language)
{
	switch (language) {
	case CLD2::HEBREW:
		return "he";
	case CLD2::JAVANESE:
		return "jv";
	case CLD2::CHINESE_T:
		return "zh";
	default:
		return CLD2::LanguageCode(language);
	}
}

bool language_is_known(const char *code, size_t size)
{
	for (int i = 0; size == 2 && i < CLD2::NUM_LANGUAGES; i++)
		if (i != CLD2::UNKNOWN_LANGUAGE && std::string_view(code, size) == code_of(CLD2::Language(i)))
			return true;
	return false;
}

const char *language_of(const char *text, size_t size)
{
	enum { LETTER_BYTES_MIN = 24 };
	CLD2::Language languages[3];
	int percents[3], letter_bytes = 0;
	bool reliable = false;

	try {
		CLD2::ExtDetectLanguageSummary(text, int(size), true, languages, percents, &letter_bytes, &reliable);
	} catch (const std::bad_alloc &) {
		return nullptr;
	}
	if (!reliable || letter_bytes < LETTER_BYTES_MIN || languages[0] == CLD2::UNKNOWN_LANGUAGE)
		return nullptr;
	return code_of(languages[0]);
}
