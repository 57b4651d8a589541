/* Counts a PDF's pages by the names in its objects. Its time is linear in the size, and it allocates nothing. Pure. */
#ifndef PROTO_LLM_CHAT_PDF_H
#define PROTO_LLM_CHAT_PDF_H

#include "core/slice.h"

/* `code` is the file in base64, as it stands in a JSON string. 0: it shows no page. */
uint64_t pdf_count_pages(struct slice code);

#endif
