#include "store/search/page.h"

#include <errno.h>

#include "core/array.h"
#include "store/export/receipt_csv.h"

enum { RECEIPT_BYTES_GUESS = 2048 };

int page_add(struct store_query *query, struct slice bytes)
{
	if (!ARRAY_RESERVE(query->json, query->json_capacity, query->json_size + bytes.size + 1)) /* never NULL */
		return -ENOMEM;
	memcpy(query->json + query->json_size, bytes.data, bytes.size);
	query->json_size += bytes.size;
	return 0;
}

/* A person also sees the calls that other keys made in their name, but a message may tell of those keys' budgets. */
static void print_without_message(const struct store_query *query, struct receipt receipt, struct text *text)
{
	receipt.error.message = SLICE_NONE;
	(query->print ? query->print : receipt_print)(&receipt, text);
}

static void print_receipt(
	const struct store_query *query, const struct receipt *receipt, uint64_t place, struct text *text)
{
	static const char *const ends[] = {[STORE_FORMAT_JSON] = "",
		[STORE_FORMAT_JSONL] = "\n",
		[STORE_FORMAT_CSV] = "\r\n",
		[STORE_FORMAT_EVENTS] = "\n\n"};

	if (query->format == STORE_FORMAT_JSON && query->count)
		text_char(text, ',');
	if (query->format == STORE_FORMAT_EVENTS)
		text_append(text, "id: ", place + 1, "\ndata: ");
	if (query->format == STORE_FORMAT_CSV)
		receipt_csv_row(receipt, query->namer, text);
	else if (query->holder_key.data && !slice_equal(query->holder_key, receipt->key_id))
		print_without_message(query, *receipt, text);
	else
		(query->print ? query->print : receipt_print)(receipt, text);
	text_string(text, ends[query->format]);
}

int page_add_receipt(struct store_query *query, const struct receipt *receipt, uint64_t place)
{
	for (size_t guess = RECEIPT_BYTES_GUESS;; guess *= 2) {
		struct text json;

		if (!ARRAY_RESERVE(query->json, query->json_capacity, query->json_size + guess))
			return -ENOMEM;
		json = text_over(query->json + query->json_size, query->json_capacity - query->json_size);
		print_receipt(query, receipt, place, &json);
		if (json.full)
			continue;
		query->json_size += json.size;
		query->count++;
		return 0;
	}
}
