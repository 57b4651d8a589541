/* Images and sound are priced by the piece, or by tokens where the provider counts them and the model prices them. */
#ifndef ROUTE_SERVE_ATTEMPT_MEDIA_H
#define ROUTE_SERVE_ATTEMPT_MEDIA_H

#include "route/serve/attempt/payload.h"

/* The most that the payload can use: pieces, the tokens of its sound, and those of its answer. */
struct usage media_usage_most(const struct payload *payload);

/* Takes what is credible of an answer or an event, which the view holds; `made` begins zeroed. */
void media_read_answer(const struct payload *payload, struct openai_media *made, struct usage *usage);

/* Completes what the provider reported, for a model of that price. */
void media_count_usage(const struct payload *payload, const struct openai_media *made,
	const struct price_settings *price, struct usage *usage);

#endif
