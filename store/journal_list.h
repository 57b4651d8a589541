/*
 * The file data_dir/journals.mark lists the journals of the process that has the store. An orderly stop and a hand-over
 * remove it. So a start that finds it follows a crash, and a listed journal that is missing may have held receipts.
 */
#ifndef STORE_JOURNAL_LIST_H
#define STORE_JOURNAL_LIST_H

#include "store/kv.h"

/* Lists the files journal-NUMBER, skipping numbers from COMMIT_JOURNALS_MAX up. Returns 0 or -errno. */
[[nodiscard]] int journal_list_write(struct kv *kv, const char *data_dir, const uint16_t *numbers, unsigned count);

/* Returns 0, -EBADMSG if a listed journal is missing or the list is damaged, or another -errno. `why` explains. */
int journal_list_check(struct kv *kv, const char *data_dir, char *why, size_t why_bytes);

bool journal_list_exists(const char *data_dir);
[[nodiscard]] int journal_list_remove(const char *data_dir); /* durably; 0 or -errno */

#endif
