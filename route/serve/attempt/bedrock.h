/*
 * What an attempt does for Bedrock alone. A candidate there may have a second way to be called: Converse in place of
 * InvokeModel, or the plain model in place of an inference profile.
 */
#ifndef ROUTE_SERVE_ATTEMPT_BEDROCK_H
#define ROUTE_SERVE_ATTEMPT_BEDROCK_H

#include "route/serve/attempt/attempt.h"

/* Whether Converse is to be asked for streamed arguments. The view holds the payload. */
bool bedrock_streams_arguments(const struct attempt *attempt);

/* Turns attempt->body from Anthropic's into InvokeModel's. The view holds the payload, and loses it. 0; -ENOMEM. */
int bedrock_write_invoke(struct attempt *attempt, struct chat *notes);

/* For an attempt that has failed with an error that `means` this status: decides what is tried next. */
void bedrock_take_failure(struct attempt *attempt, unsigned means);

/* For an attempt that is served in the second way. It warns once for each deployment. */
void bedrock_warn_of_second_way(const struct attempt *attempt);

#endif
