#include "store/journal_list.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <xxhash.h>

#include "core/why.h"
#include "store/commit.h"
#include "store/disk.h"

/*
 * The list is valid only while KV_META has this row. Every start removes the row with the positions of old journals,
 * even the start of a release that knows no list and may remove listed journals.
 */
#define LISTED_KEY SLICE("journal/list")

enum { PATH_BYTES = PATH_MAX + 32 };

struct journal_list {
	uint8_t listed[COMMIT_JOURNALS_MAX / 8]; /* a bit for each number */
	uint64_t checksum;
};

static void path_of(char path[static PATH_BYTES], const char *data_dir)
{
	snprintf(path, PATH_BYTES, "%s/journals.mark", data_dir);
}

int journal_list_write(struct kv *kv, const char *data_dir, const uint16_t *numbers, unsigned count)
{
	struct journal_list list = {.checksum = 0};
	char path[PATH_BYTES];
	/* The sync also makes the start's removal of the reservations' hash durable (damage.c). */
	int rc = kv_set_meta(kv, LISTED_KEY, SLICE(""), true);

	for (unsigned i = 0; i < count; i++)
		if (numbers[i] < COMMIT_JOURNALS_MAX)
			list.listed[numbers[i] / 8] |= (uint8_t)(1u << numbers[i] % 8);
	list.checksum = XXH3_64bits(list.listed, sizeof(list.listed));
	path_of(path, data_dir);
	return rc < 0 ? rc : disk_make(path, sizeof(list), &list, sizeof(list));
}

static int find_missing(const struct journal_list *list, const char *data_dir, char *why, size_t why_bytes)
{
	for (unsigned number = 0; number < COMMIT_JOURNALS_MAX; number++) {
		char path[PATH_BYTES], byte;
		uint64_t file_bytes;

		if (!(list->listed[number / 8] >> number % 8 & 1))
			continue;
		snprintf(path, sizeof(path), "%s/journal-%u", data_dir, number);
		if (disk_read_head(path, &byte, 1, &file_bytes) == -ENOENT)
			return fail_why(-EBADMSG, why, why_bytes,
				"%s is missing after a crash, and may have held receipts", path);
	}
	return 0;
}

int journal_list_check(struct kv *kv, const char *data_dir, char *why, size_t why_bytes)
{
	struct journal_list list;
	char path[PATH_BYTES];
	uint64_t file_bytes;
	struct kv_row row;
	int rc = kv_get(kv, KV_META, LISTED_KEY, &row);

	path_of(path, data_dir);
	if (rc == 0) {
		kv_row_fini(&row);
		rc = disk_read_head(path, &list, sizeof(list), &file_bytes);
	}
	if (rc == -ENOENT)
		return 0;
	if (rc == 0 && list.checksum == XXH3_64bits(list.listed, sizeof(list.listed)))
		return find_missing(&list, data_dir, why, why_bytes);
	if (rc < 0 && rc != -EBADMSG)
		return fail_why(rc, why, why_bytes, "cannot read %s: %s", path, strerror(-rc));
	return fail_why(
		-EBADMSG, why, why_bytes, "%s is cut or altered, so nothing shows that all journals are there", path);
}

bool journal_list_exists(const char *data_dir)
{
	char path[PATH_BYTES], byte;
	uint64_t file_bytes;

	path_of(path, data_dir);
	return disk_read_head(path, &byte, 1, &file_bytes) != -ENOENT;
}

int journal_list_remove(const char *data_dir)
{
	char path[PATH_BYTES];
	int rc;

	path_of(path, data_dir);
	rc = disk_remove(path);
	if (rc == -ENOENT)
		return 0;
	return rc < 0 ? rc : disk_sync_names(data_dir);
}
