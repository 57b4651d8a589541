#include "route/control/tenancy/edits/history.h"

#include "core/version.h"
#include "route/control/tenancy/edits/carry.h"
#include "route/control/tenancy/edits/marks.h"
#include "route/control/tenancy/internal.h"

#include <errno.h>
#include <stdlib.h>

enum { CLAIM_BYTES_MAX = 1024 /* as in the table of issuers */ };

const struct trie_entry *history_next(const struct trie *history, struct slice prefix, struct slice after)
{
	const struct trie_entry *entry = trie_after(history, after);

	return entry && slice_starts_with(entry->name, prefix) ? entry : NULL;
}

struct slice history_issuer_row(char memory[static RECORD_ID_BYTES_MAX], enum history_row row, const char *text)
{
	struct text name = text_over(memory, RECORD_ID_BYTES_MAX);

	text_char(&name, (char)row);
	mark_print_hash(mark_hash(0, slice_of_string(text)), &name);
	return text_slice(&name);
}

static bool put(struct trie *history, struct slice name, struct slice value)
{
	char *copy = strndup(value.size ? value.data : "", value.size);

	return copy && trie_put(history, name, copy, free);
}

struct loading {
	struct trie *history;
	bool good;
};

static bool load_row(void *context, struct slice id, struct slice value)
{
	struct loading *loading = context;

	loading->good = put(loading->history, id, value);
	return loading->good;
}

int history_load(struct tenancy *tenancy)
{
	struct loading loading = {&tenancy->tables.history, true};
	int rc = records_read(tenancy->store, RECORDS_DECLARED, SLICE_NONE, false, load_row, &loading);

	return rc == 0 && !loading.good ? -ENOMEM : rc;
}

bool history_set(struct tenancy *tenancy, struct slice name, struct slice value)
{
	struct trie *history = &tenancy->tables.history;
	const struct slice old = history_get(&tenancy->tables, name);

	if (!old.data == !value.data && slice_equal(old, value))
		return true;
	return tenancy_write_later(tenancy, RECORDS_DECLARED, name) &&
	       (value.data ? put(history, name, value) : trie_remove(history, name));
}

static bool remember_issuer(struct tenancy *tenancy, const struct issuer_settings *issuer)
{
	char name[RECORD_ID_BYTES_MAX];
	LOCAL_TEXT(claim, 1 + CLAIM_BYTES_MAX);

	text_append(&claim, issuer->user_prefix_written ? "+" : "-", issuer->user_claim);
	return history_set(
		       tenancy, history_issuer_row(name, HISTORY_CLAIM_OF_ISSUER, issuer->url), text_slice(&claim)) &&
	       history_set(tenancy, history_issuer_row(name, HISTORY_PREFIX_OF_ISSUER, issuer->url),
		       slice_of_string(issuer->user_prefix)) &&
	       history_set(tenancy, history_issuer_row(name, HISTORY_ISSUER_OF_PREFIX, issuer->user_prefix),
		       slice_of_string(issuer->url));
}

struct remembering {
	struct tenancy *tenancy;
	struct trie current; /* the names of the file's marks */
};

static bool remember_mark(void *context, const struct mark *mark)
{
	struct remembering *remembering = context;
	char memory[RECORD_ID_BYTES_MAX];
	const struct slice name = mark_row(memory, mark);
	LOCAL_TEXT(value, MARK_VALUE_BYTES);

	text_append(&value, mark->workspace, "\n", mark->name);
	return history_set(remembering->tenancy, name, text_slice(&value)) &&
	       (mark->is_credential || trie_put(&remembering->current, name, NULL, NULL));
}

static bool remember_marks(struct tenancy *tenancy, const struct settings *file, const struct tenant_index *index)
{
	const struct slice prefix = slice_of(&(char){HISTORY_MARK}, 1);
	struct remembering remembering = {.tenancy = tenancy};
	struct trie before = trie_share(&tenancy->tables.history);
	bool good = marks_walk(file, index, remember_mark, &remembering);

	for (const struct trie_entry *at = history_next(&before, prefix, prefix); good && at;
		at = history_next(&before, prefix, at->name))
		good = trie_find(&remembering.current, at->name) || history_set(tenancy, at->name, SLICE_NONE);
	trie_fini(&remembering.current);
	trie_fini(&before);
	return good;
}

bool history_remember(struct tenancy *tenancy, const struct settings *file, const struct tenant_index *index)
{
	const struct caller_settings *callers = &file->access.callers;

	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (!remember_issuer(tenancy, &callers->issuers[i]))
			return false;
	return carry_remember(tenancy, file, index) && remember_marks(tenancy, file, index) &&
	       history_set(tenancy, HISTORY_RELEASE, slice_of_string(tollgate_version)) &&
	       history_set(tenancy, HISTORY_BEGUN, SLICE(""));
}
