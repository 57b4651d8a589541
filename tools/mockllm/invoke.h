/*
 * Claude at Bedrock's InvokeModel: POST /model/NAME/invoke and /model/NAME/invoke-with-response-stream. Such a request
 * has the path MOCK_MESSAGES and `at_bedrock`. It passes Anthropic's checks too, and gets Anthropic's answer.
 */
#ifndef TOOLS_MOCKLLM_INVOKE_H
#define TOOLS_MOCKLLM_INVOKE_H

#include "tools/mockllm/mock.h"

bool mock_invoke_has_path(struct slice path);

/* Checks the signature, and what Bedrock refuses although Anthropic takes it. False: refused. */
bool mock_invoke_read_model(struct mock_connection *c);

/* Checks the `anthropic_beta` of an object, which may be JSON_NONE. Converse has one too. */
bool mock_invoke_check_betas(struct mock_connection *c, const struct json_parser *p, json_ref object);

/* Anthropic's events as AWS's frames. The caller frees the text's data. */
struct text mock_invoke_frames(struct slice events);

#endif
