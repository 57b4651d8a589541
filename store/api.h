/* The APIs that clients call. Receipts store these numbers, so a new one goes at the end. */
#ifndef STORE_API_H
#define STORE_API_H

enum api {
	API_CHAT_COMPLETIONS,
	API_COMPLETIONS,
	API_EMBEDDINGS,
	API_MODERATIONS,
	API_RESPONSES,
	API_MESSAGES,
	API_IMAGES,
	API_TRANSCRIPTIONS,
	API_SPEECH,
	API_COUNT_TOKENS,
	API_ENDPOINT,
	API_MCP_TOOL,
	API_HTTP,
	API_REALTIME,
	API_FILES,
	API_BATCHES, /* a call that creates, reads or cancels a batch */
	API_BATCH,   /* one line of a batch */
	API_IMAGE_EDITS,
	API_TRANSLATIONS,
	API_RERANK,
	API_COMPACT,
	API_INPUT_TOKENS,
	API_GEMINI,
	API_GEMINI_COUNT,
	API_COUNT
};

/* The others have no row in `api_traits`, and no plan chose a model for them. */
static inline bool api_calls_models(enum api api)
{
	return api != API_MCP_TOOL && api != API_HTTP && (api < API_FILES || api > API_BATCH);
}

#endif
