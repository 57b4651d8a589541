/*
 * Engines that people run themselves. Under /llamacpp/v1, /ollama/v1 and /vllm/v1 the simulator speaks OpenAI's API
 * without a key, and has that engine's list of models and its errors.
 */
#ifndef MOCKLLM_ENGINES_H
#define MOCKLLM_ENGINES_H

#include "tools/mockllm/mock.h"

struct mock_engine;

/* Takes the engine's name from the front of the path. Returns NULL if the path names no engine. */
const struct mock_engine *mock_engine_take(struct slice *path);

void mock_engine_list_models(const struct mock_engine *engine, struct mock_connection *c);

/* Returns true if the engine has answered the request with an error. */
bool mock_engine_refuses(const struct mock_engine *engine, struct mock_connection *c);

#endif
