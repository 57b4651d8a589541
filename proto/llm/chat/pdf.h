/* How many pages a PDF has, by the names that its objects show. It inflates nothing, and reads each byte once. Pure. */
#ifndef PROTO_LLM_CHAT_PDF_H
#define PROTO_LLM_CHAT_PDF_H

#include "core/slice.h"

/* `code` is the file in base64, as it stands in a JSON string. 0: it shows no page. */
uint64_t pdf_count_pages(struct slice code);

#endif
