/* Vertex AI: Gemini and Claude under /v1/projects/PROJECT/locations/LOCATION/publishers/, with a bearer token. */
#ifndef TOOLS_MOCKLLM_VERTEX_H
#define TOOLS_MOCKLLM_VERTEX_H

#include "tools/mockllm/mock.h"

extern const struct mock_format mock_vertex_embed;

/* The API that the path names. MOCK_UNKNOWN: it is none of Vertex's. */
enum mock_path mock_vertex_path(struct slice path);

/* These return false after responding with an error. The second takes the place of a format's read_model(). */
bool mock_vertex_authorize(struct mock_connection *c);
bool mock_vertex_read_model(struct mock_connection *c);

#endif
