/* Images and audio are priced by the piece, or by tokens where the provider counts them and the model prices them. */
#ifndef ROUTE_SERVE_ATTEMPT_MEDIA_H
#define ROUTE_SERVE_ATTEMPT_MEDIA_H

#include "route/serve/attempt/payload.h"

/* An upper bound on the payload's usage: pieces, audio tokens and output tokens. */
struct usage media_usage_most(const struct payload *payload);

/* Reads the credible figures of the response or event in the JSON view. `made` must be zeroed at first. */
void media_read_answer(const struct payload *payload, struct openai_media *made, struct usage *usage);

/* Completes the usage that the provider reported, so that `price` can be applied to it. */
void media_count_usage(const struct payload *payload, const struct openai_media *made,
	const struct price_settings *price, struct usage *usage);

#endif
