/* A configured model, its price and its deployments, as plain structs. */
#ifndef ROUTE_TYPES_MODEL_H
#define ROUTE_TYPES_MODEL_H

#include "core/config_values.h"
#include "core/slice.h"
#include "proto/llm/chat/model_traits.h"
#include "proto/llm/chat/way.h"
#include "route/types/claude_api.h"
#include "route/types/prompt_cache.h"

#include <stdint.h>

struct price_settings { /* `_pusd`: pico-USD per token (1 USD per million tokens is 1e6 pico-USD per token) */
	bool known;
	int64_t input_pusd, cached_input_pusd, output_pusd, cache_write_pusd, reasoning_pusd;
	bool has_cached_input, has_cache_write, has_reasoning, has_above;
	int64_t image_nusd, per_minute_nusd, per_million_chars_nusd, per_search_nusd;
	uint32_t min_audio_s;  /* shorter audio is charged as this long */
	uint64_t above_tokens; /* 0: no tier */
	int64_t above_input_pusd, above_cached_input_pusd, above_output_pusd;
	/* In these five, and the media's, 0 means that there is no separate rate. A rate below 0 costs nothing. */
	int64_t above_cache_write_pusd, cache_write_1h_pusd, above_cache_write_1h_pusd;
	int64_t cache_write_12h_pusd, above_cache_write_12h_pusd;
	struct medium_price {
		int64_t input_pusd, cached_input_pusd, output_pusd;
	} audio, image;
	int64_t web_search_nusd;
	bool has_web_search;
	bool incomplete;    /* every call has a charge that is not listed here */
	bool from_catalog;  /* The catalog omits a medium's rate only where it equals the text rate. */
	bool flex_as_batch; /* without a variant of its own, the flex tier costs what a batch does */
	unsigned variant_count;
	struct price_variant *variants; /* of those that apply, the one that names most replaces this price */
	const char *relative; /* the earlier model whose price this is, since the catalog has none; else NULL */
};

struct price_variant {
	struct variant_name {
		const char *text; /* as written; NULL: not at all */
		uint16_t number;  /* as in struct way */
	} tier, speed, place;
	uint64_t since_s;    /* Unix time */
	struct daily_hours { /* UTC, possibly across midnight; equal: all day */
		uint16_t from_minute, until_minute;
	} hours;
	struct price_settings price;
};

static inline struct way price_variant_way(const struct price_variant *variant)
{
	return (struct way){variant->tier.number, variant->speed.number, variant->place.number};
}

/* The catalog's prices at one provider, in catalog order, for model names that are known only at call time. */
struct price_list {
	const char *provider;     /* the provider's name in the catalog */
	const char *adjusted_for; /* the configured provider whose discount and surcharge it has; NULL: list prices */
	const struct listed_price {
		char *names;        /* patterns */
		const char *source; /* its name in the catalog; the rows of one source share the pointer */
		struct price_settings price;
		const struct listed_price *next;
	} *first;
	const struct price_list *next;
};

/* Configured hints for finding a model in the catalog when its upstream name is not enough. NULL and 0: no hint. */
struct catalog_hint {
	char *provider, *model;
	enum model_vendor vendor;
};

struct bedrock_settings {
	struct claude_api_setting claude_api; /* replaces the provider's */
	char *plain_model;                    /* gets a call that upstream_model has refused; NULL: none */
};

struct deployment_settings {
	unsigned provider;   /* index into settings->providers */
	char *provider_name; /* as written */
	char *credential;    /* NULL: any of the provider's */
	char *upstream_model;
	struct slice upstream_json; /* upstream_model, quoted; NULL data: not prepared */
	uint32_t weight_milli;
	struct catalog_hint catalog;
	struct bedrock_settings bedrock;
	struct model_traits traits;
	struct price_settings written_price;
	const struct price_settings *price; /* NULL: the model's. See deployment_price(). */
};

struct chat_dialect;

/* A default that some dialects take as it is written. For the others, it is translated as a client's field would be. */
struct portable_default {
	struct portable_default *next;
	const struct chat_dialect *const *dialects; /* those that take it; ends with NULL */
	char *written;                              /* an object, as are the others; NULL: that API lacks the field */
	char *chat, *responses, *messages, *gemini, *embeddings;
};

/* Default fields for the calls to a model that omit them. The strings are JSON objects; NULL: none. */
struct model_defaults {
	char *written;
	char *chat, *responses, *messages, *gemini; /* the common fields, as a client of that API would write them */
	char *native;                               /* the other fields, for the provider's request body */
	struct portable_default *portable;          /* a list */
	uint32_t max_tokens;
	uint16_t place;                  /* way_place_of() its `inference_geo` */
	bool keeps_cache_long;           /* it asks for a time in the cache that has a rate of its own */
	bool needs_converse;             /* it has a field of Bedrock's Converse, such as a guardrail */
	bool sets_limit, sets_reasoning; /* in `native`, where what the gateway adds would take their place */
};

struct model_settings {
	char *id, *slug;                      /* slug: never NULL, by default what follows the id's last "/" */
	char *public_name;                    /* NULL: clients see the id */
	struct slice id_json;                 /* quoted; NULL data: not prepared */
	char *provider_name, *upstream_model; /* the short form of a single deployment, as written; may be NULL */
	unsigned deployment_count;            /* at least 1 */
	struct deployment_settings *deployments;
	struct strings fallback, aliases, capabilities; /* capabilities.count 0: null */
	struct price_settings price; /* as written, or else its first deployment's, at the dearest provider's factors */
	const struct price_settings *covering_price; /* NULL: no deployment has a written or list price of its own */
	const struct price_settings *list_price; /* the catalog's, before a provider adjusts it; NULL: see `price` */
	const char *filled_rates; /* what the catalog added to a configured price, as text; NULL: nothing */
	uint32_t context_window, max_output_tokens; /* 0: not known */
	uint32_t listed_context_window;             /* as a wildcard's provider lists it; 0: not listed */
	uint32_t quality_milli;
	bool has_quality; /* The configuration sets the quality. */
	bool has_catalog_quality, has_catalog_capabilities;
	bool borrows_price; /* `price` was written for one of its deployments */
	bool hosted;
	bool from_wildcard;
	bool guessed;                /* The catalog gave a wildcard this model, but the provider does not list it. */
	bool unlisted;               /* The same, and the provider lists others. It is served, but no list shows it. */
	bool by_name_only;           /* `auto` does not consider it */
	struct catalog_hint catalog; /* for deployments that have no hint of their own */
	struct bedrock_settings bedrock; /* likewise */
	enum prompt_cache prompt_cache;
	uint64_t free_tokens_per_month;
	struct model_defaults defaults;
};

/* What the model costs at this deployment, with its provider's discount and surcharge. */
static inline const struct price_settings *deployment_price(
	const struct model_settings *model, const struct deployment_settings *deployment)
{
	return deployment->price ? deployment->price : &model->price;
}

/* The same for a caller that knows only the provider's name. */
static inline const struct price_settings *provider_price(const struct model_settings *model, const char *provider)
{
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (model->deployments[i].price && strcmp(model->deployments[i].provider_name, provider) == 0)
			return model->deployments[i].price;
	return &model->price;
}

/* A price that bounds a call to any of the model's deployments. */
static inline const struct price_settings *model_covering_price(const struct model_settings *model)
{
	return model->covering_price ? model->covering_price : &model->price;
}

#endif
