/*
 * Earlier versions of the configuration: data_dir/config-history/ID.yaml, with mode 0600 and with their secrets. A
 * file's first line is a comment that holds its time and actor as JSON members.
 *
 * A shared version has only its sections, encrypted. The API knows it by an id that is the same at every node, since a
 * load balancer may send the list and the restore to different ones.
 */
#include "tools/tollgate/editor/edit.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/serve/request/parameters.h"
#include "tools/tollgate/cli/private_file.h"
#include "tools/tollgate/config/encrypted.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { VERSIONS_KEPT = 50, HEAD_BYTES = 1024, SHARED_IDS = 1000000 };

#define SHARED_MARK "# shared "

struct version {
	uint64_t id; /* in the API */
	struct slice members, text;
};

static const char *folder_of(struct edit *edit)
{
	return edit_print(edit, "%s/config-history", edit->editor->data_dir);
}

static const char *path_of(struct edit *edit, uint64_t id)
{
	return edit_print(edit, "%s/%" PRIu64 ".yaml", folder_of(edit), id);
}

static uint64_t newest_id(struct edit *edit)
{
	DIR *folder = opendir(folder_of(edit));
	uint64_t newest = 0, id;

	if (!folder)
		return 0;
	// cppcheck-suppress readdirCalled ; the stream is this thread's own
	for (const struct dirent *entry; (entry = readdir(folder));)
		if (parameter_u64(slice_of(entry->d_name, strcspn(entry->d_name, ".")), &id) && id > newest)
			newest = id;
	closedir(folder);
	return newest;
}

static bool read_version(struct edit *edit, uint64_t id, struct version *version)
{
	if (edit_read_file(edit, path_of(edit, id), HEAD_BYTES + EDIT_FILE_BYTES_MAX, &version->text) < 0)
		return false;
	version->members = slice_after(slice_cut(&version->text, '\n'), strlen("# "));
	version->id = id;
	if (slice_starts_with(version->text, SLICE(SHARED_MARK))) {
		/* Without shared_config, a restore would write its secrets to the file in the clear. */
		if (!edit->basis->shares ||
			!parameter_u64(slice_after(slice_cut(&version->text, '\n'), strlen(SHARED_MARK)), &version->id))
			return false;
		version->text = encrypted_unseal(version->text, edit->editor->data_dir, &edit->memory);
	}
	return version->text.data && slice_starts_with(version->members, SLICE("\"time\":"));
}

static int write_version(struct edit *edit, uint64_t id, struct slice content)
{
	const char *draft = edit_print(edit, "%s/draft", folder_of(edit));
	int rc;

	if (edit->memory.failed)
		return -ENOMEM;
	if (mkdir(folder_of(edit), 0700) < 0 && errno != EEXIST)
		return -errno;
	unlink(draft); /* left by a crash */
	rc = private_file_create(draft, content);
	if (rc == 0 && rename(draft, path_of(edit, id)) < 0)
		return -errno;
	if (rc == 0 && id > VERSIONS_KEPT)
		unlink(path_of(edit, id - VERSIONS_KEPT));
	return rc;
}

/* `stored` is what the file holds of `text`. */
static int add(struct edit *edit, struct slice text, struct slice stored, struct slice actor)
{
	struct text content = edit_text(edit, HEAD_BYTES + stored.size);
	uint64_t id = newest_id(edit), wall_ns = clock_wall_ns();
	struct version newest;
	struct stat status;

	if (read_version(edit, id, &newest) && slice_equal(newest.text, text))
		return 0;
	if (!actor.data && stat(edit->file.path, &status) == 0)
		wall_ns = (uint64_t)status.st_mtime * NS_PER_S;
	text_literal(&content, "# \"time\":\"");
	text_rfc3339(&content, wall_ns);
	text_literal(&content, "\",\"actor\":");
	text_json_or_null(&content, actor);
	text_append(&content, "\n", stored);
	return write_version(edit, id + 1, text_slice(&content));
}

/* Under cluster.shared_config the file has no versions, since its shared sections are out of use. */
int history_add(struct edit *edit, struct slice text, struct slice actor)
{
	return edit->basis->shares ? 0 : add(edit, text, text, actor);
}

int history_add_shared(struct edit *edit, const struct shared_version *version)
{
	struct slice sealed = encrypted_seal(version->text, edit->editor->data_dir, &edit->memory);
	struct hash hash = hash_of(version->text);
	/* The id is stored in the clear, so only a file's sections, which have no stamp, are named by their hash. */
	uint64_t name = version->stamp.id ? version->stamp.id : (uint64_t)(hash.bytes[0] << 8 | hash.bytes[1]);
	uint64_t id = (version->stamp.generation + 1) * SHARED_IDS + name % SHARED_IDS;
	struct slice mark = slice_of_string(edit_print(edit, SHARED_MARK "%" PRIu64 "\n", id));

	return sealed.data ? add(edit, version->text, parts_join(mark, sealed, &edit->memory), version->actor)
			   : -ENOKEY;
}

struct slice history_find(struct edit *edit)
{
	uint64_t newest = newest_id(edit), wanted;
	bool valid = parameter_u64(reload_job_order(edit->job)->argument, &wanted);
	struct version version;

	for (uint64_t id = newest; valid && id && newest - id < VERSIONS_KEPT; id--) {
		if ((wanted < SHARED_IDS && id != wanted) || !read_version(edit, id, &version) || version.id != wanted)
			continue;
		return edit->basis->shares
			       ? parts_join(edit->file.parts.own, shared_part(edit, version.text), &edit->memory)
			       : version.text;
	}
	reload_job_refuse(edit->job, 404, SLICE("version_not_found"),
		"There is no version with this id. GET /admin/config/history lists them.", SLICE_NONE);
	return SLICE_NONE;
}

void history_list(struct edit *edit)
{
	struct text json = edit_text(edit, 2 * HEAD_BYTES * VERSIONS_KEPT);
	uint64_t newest = newest_id(edit);
	struct version version;
	unsigned count = 0;

	text_literal(&json, "{\"data\":[");
	for (uint64_t id = newest; id && newest - id < VERSIONS_KEPT; id--) {
		struct slice hash;

		if (!read_version(edit, id, &version))
			continue;
		hash = config_version(edit, version.text);
		text_string(&json, count++ ? ",{\"id\":" : "{\"id\":");
		text_u64(&json, version.id);
		json_put_text(&json, "version", hash);
		text_append(&json, ",", version.members);
		json_put_bool(
			&json, "current", id == newest && slice_equal(hash, config_version(edit, edit->file.text)));
		text_char(&json, '}');
	}
	text_literal(&json, "]}\n");
	edit_answer(edit, &json);
}
