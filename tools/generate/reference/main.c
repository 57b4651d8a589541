/* `reference`: prints tables of the code: the parts of the manual that `make docs` puts in place, and two for tests. */
#include "store/receipt.h"
#include "tools/generate/reference/authorities.h"
#include "tools/generate/reference/configuration.h"
#include "tools/generate/reference/errors.h"
#include "tools/generate/reference/known.h"
#include "tools/generate/reference/routes.h"

#include <stdio.h>

enum { PAGE_BYTES = 256 << 10, PROBLEMS_BYTES = 4096 };

int main(int argc, char **argv)
{
	char page_memory[PAGE_BYTES], problems_memory[PROBLEMS_BYTES];
	struct text page = text_over(page_memory, sizeof(page_memory));
	struct text problems = text_over(problems_memory, sizeof(problems_memory));
	const char *name = argc == 2 ? argv[1] : "";

	if (strcmp(name, "configuration") == 0) {
		if (!configuration_print(&page, &problems)) {
			fprintf(stderr, "%.*s", (int)problems.size, problems.data);
			return 1;
		}
	} else if (strcmp(name, "receipt") == 0) {
		receipt_print_reference(&page);
	} else if (strcmp(name, "routes") == 0) {
		routes_print(&page);
	} else if (strcmp(name, "errors") == 0) {
		errors_print(&page);
	} else if (strcmp(name, "known") == 0) {
		known_print(&page);
	} else if (strcmp(name, "authorities") == 0) {
		authorities_print(&page);
	} else {
		fputs("usage: reference configuration|receipt|routes|errors|known|authorities\n", stderr);
		return 2;
	}
	if (page.full) {
		fprintf(stderr, "reference: the page is longer than PAGE_BYTES (%d)\n", PAGE_BYTES);
		return 1;
	}
	if (fwrite(page.data, 1, page.size, stdout) != page.size || fflush(stdout) != 0) {
		perror("reference: standard output");
		return 1;
	}
	return 0;
}
