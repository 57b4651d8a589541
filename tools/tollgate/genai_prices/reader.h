/* What the files that convert the data of genai-prices share. */
#ifndef TOOLS_TOLLGATE_GENAI_PRICES_READER_H
#define TOOLS_TOLLGATE_GENAI_PRICES_READER_H

#include "route/providers/kinds/provider_kind.h"
#include "tools/tollgate/genai_prices/genai_prices.h"

/* A service tier that a model has, and that the data may lack. */
struct genai_tier {
	const char *name;
	unsigned percent;       /* of the standard rates; 0: there is no such tier */
	unsigned later_percent; /* from `later_day` on */
	const char *later_day;  /* NULL: no change is known */
};

struct genai_reader {
	const struct json_parser *json;
	struct genai_conversion *conversion;
	char place[256];           /* the provider and the model that are being read */
	bool quiet;                /* the model is only being checked, or was read before */
	struct genai_source rules; /* of the provider that is being written */
	bool searches_at_bing;     /* the model that is being written does, though the data has OpenAI's rate */
	struct genai_tier tier;    /* of that model; the data's own rates for it win */
};

/* reader.c. Only the first error is kept, so a walk may go on after one. Both return false. */
bool genai_refuse(struct genai_reader *reader, json_ref value, const char *what, const char *expected);
bool genai_cannot_use(struct genai_reader *reader, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool genai_expect(struct genai_reader *reader, json_ref value, enum json_type type, const char *what);
json_ref genai_member(const struct genai_reader *reader, json_ref object, const char *name); /* JSON_NONE for null */
bool genai_read_count(struct genai_reader *reader, json_ref value, const char *what, int64_t *count);

/* match.c. Appends the patterns of a match rule, each with a space before it. */
void genai_write_patterns(struct genai_reader *reader, json_ref rule, struct text *patterns);
bool genai_is_literal(struct slice name); /* is valid in a row's names, and matches only itself */

/* rates.c. Each layer is a checked object of rates, and the first that has a rate decides it. */
void genai_check_units(struct genai_reader *reader, json_ref units);
bool genai_check_rates(struct genai_reader *reader, json_ref rates);
void genai_write_price(struct genai_reader *reader, const json_ref *layers, unsigned layer_count,
	unsigned tokens_percent /* of their rates for tokens */, struct text *yaml);
double genai_input_usd(const struct genai_reader *reader, json_ref rates); /* for a short prompt; 0: there is none */

/* schedule.c. What a model's priority tier costs today, in percent of its standard rates. 0: it has none. */
unsigned genai_priority_percent(struct genai_reader *reader, json_ref model);

/* Appends `price` and `price_variants`. False: the model cannot be used. */
bool genai_write_prices(struct genai_reader *reader, json_ref model, bool with_ways, struct text *yaml);

#endif
