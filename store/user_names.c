#include "store/user_names.h"

#include "core/json_write.h"
#include "store/counters.h"
#include "store/export/csv.h"
#include "store/search/bounds.h"

#include <xxhash.h>

#define PREFIX SLICE("user/")

static struct slice key_of(char memory[static COUNTER_KEY_BYTES_MAX], struct slice workspace, struct slice user)
{
	struct text key = text_over(memory, COUNTER_KEY_BYTES_MAX);

	text_append(&key, PREFIX, workspace);
	text_char(&key, '\0');
	text_add(&key, user);
	return text_slice(&key);
}

static struct slice team_key_of(
	char memory[static COUNTER_KEY_BYTES_MAX], struct slice workspace, struct slice user, struct slice team)
{
	struct text key = text_over(memory, COUNTER_KEY_BYTES_MAX);

	text_append(&key, "named/", workspace);
	text_char(&key, '\0');
	text_add(&key, user);
	text_char(&key, '\0');
	text_add(&key, team);
	return text_slice(&key);
}

void user_names_note(struct user_names *names, struct kv *kv, struct kv_batch *batch, const struct receipt *receipt)
{
	char memory[COUNTER_KEY_BYTES_MAX];
	struct slice key = key_of(memory, receipt->workspace, receipt->user);
	uint64_t key_hash = XXH3_64bits(key.data, key.size);
	uint64_t row_hash = XXH3_64bits_withSeed(receipt->user_name.data, receipt->user_name.size, key_hash);
	uint64_t *written = &names->written[key_hash % USER_NAMES_REMEMBERED];

	row_hash = XXH3_64bits_withSeed(receipt->team.data, receipt->team.size, row_hash);
	if (*written == row_hash)
		return;
	kv_batch_put(kv, batch, KV_META, key, receipt->user_name);
	kv_batch_put(
		kv, batch, KV_META, team_key_of(memory, receipt->workspace, receipt->user, receipt->team), SLICE(""));
	*written = row_hash;
}

void user_name_print(struct slice name, bool csv, struct text *text)
{
	if (csv) {
		text_char(text, ',');
		csv_text(text, name);
	} else if (name.data) {
		json_put_text(text, "user_name", name);
	}
}

/* Any key can call under anybody's id. Release 0.4.0 noted no teams, so its names stay visible until the next call. */
static bool is_named_within(struct kv *kv, const struct bounds *bounds, struct slice workspace, struct slice user)
{
	char memory[COUNTER_KEY_BYTES_MAX];
	const struct slice first = team_key_of(memory, workspace, user, SLICE(""));
	struct kv_walk *walk = kv_walk_open(kv, KV_META);
	bool has_teams = false, is_within = false;

	if (!walk)
		return false;
	for (kv_walk_seek(walk, first);
		!is_within && kv_walk_valid(walk) && slice_starts_with(kv_walk_key(walk), first); kv_walk_next(walk)) {
		has_teams = true;
		is_within = bounds_cover(bounds, workspace, slice_after(kv_walk_key(walk), first.size));
	}
	return kv_walk_finish(walk, 0) == 0 && (is_within || !has_teams);
}

void user_names_print(struct kv *kv, const struct bounds *bounds, struct slice workspace, struct slice user, bool csv,
	struct text *text)
{
	char memory[COUNTER_KEY_BYTES_MAX];
	struct kv_row row;
	bool is_found = user.size && kv_get(kv, KV_META, key_of(memory, workspace, user), &row) == 0;
	bool is_shown = is_found && (!bounds_are_of_teams(bounds) || is_named_within(kv, bounds, workspace, user));

	user_name_print(is_shown ? row.value : SLICE_NONE, csv, text);
	if (is_found)
		kv_row_fini(&row);
}

int user_names_each(struct kv *kv, struct slice workspace, struct slice user, user_name_visit *visit, void *context)
{
	char memory[COUNTER_KEY_BYTES_MAX];
	struct slice first = workspace.data ? key_of(memory, workspace, user) : PREFIX;
	struct kv_walk *walk = kv_walk_open(kv, KV_META);
	int rc = 0;

	if (!walk)
		return -EIO;
	for (kv_walk_seek(walk, first); rc == 0 && kv_walk_valid(walk) && slice_starts_with(kv_walk_key(walk), first);
		kv_walk_next(walk))
		rc = visit(context, slice_after(kv_walk_key(walk), PREFIX.size), kv_walk_value(walk));
	return kv_walk_finish(walk, rc);
}
