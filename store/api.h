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
	API_COUNT
};

#endif
