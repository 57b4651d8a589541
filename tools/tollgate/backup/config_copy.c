#include "tools/tollgate/backup/config_copy.h"

#include "core/config_tree.h"
#include "core/trie.h"
#include "route/settings/load.h"
#include "tools/tollgate/backup/files.h"
#include "tools/tollgate/cli/local_gateway.h"
#include "tools/tollgate/cli/private_file.h"
#include "tools/tollgate/client/channel.h"
#include "tools/tollgate/config/demo.h"
#include "tools/tollgate/editor/secrets.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MEMORY_BYTES_MAX = 1 << 30 };

#define SERVICE_FOLDER "/var/lib/tollgate" /* where the package's gateway runs */

/* Whether a gateway that runs in `folder` with this file has its store in `data_dir`. */
static bool names_store(const char *file, const char *folder, const char *data_dir)
{
	char named[PATH_MAX];
	struct stat one, other;
	int base = open(folder, O_PATH | O_CLOEXEC);
	bool same = data_dir_of_file(file, named) && fstatat(base, named, &one, 0) == 0 &&
		    stat(data_dir, &other) == 0 && one.st_dev == other.st_dev && one.st_ino == other.st_ino;

	close_descriptor(&base);
	return same;
}

/* The gateway's user may be able to write beside its store, so root follows no link there. */
static const char *find_file(const struct arguments *arguments, const char *data_dir, char beside[static 2 * PATH_MAX])
{
	char parent[PATH_MAX + sizeof("/..")];
	struct stat status;

	snprintf(parent, sizeof(parent), "%s/..", data_dir);
	snprintf(beside, 2 * PATH_MAX, "%s/" CONFIGURATION_HERE, parent);
	if (argument(arguments, "config"))
		return argument(arguments, "config");
	if (names_store(CONFIGURATION_HERE, ".", data_dir))
		return CONFIGURATION_HERE;
	if (lstat(beside, &status) == 0 && S_ISREG(status.st_mode) && names_store(beside, parent, data_dir))
		return beside;
	if (names_store(CONFIGURATION_OF_HOST, ".", data_dir) ||
		names_store(CONFIGURATION_OF_HOST, SERVICE_FOLDER, data_dir))
		return CONFIGURATION_OF_HOST;
	return NULL;
}

/* Takes `fd`, which may be an error. The text lies in `memory`. */
static int read_text(int fd, struct config_memory *memory, struct text *text)
{
	struct stat status;
	int rc = fd < 0 ? fd : fstat(fd, &status) < 0 ? -errno : 0;
	ssize_t got = 0;

	if (rc == 0 && (!S_ISREG(status.st_mode) || status.st_size > CONFIG_BYTES_MAX))
		rc = -ENOENT;
	*text = config_text(memory, rc == 0 ? (size_t)status.st_size : 0);
	while (rc == 0 && text->data && (got = read(fd, text->data + text->size, text->capacity - text->size)) > 0)
		text->size += (size_t)got;
	if (rc == 0 && (got < 0 || !text->data))
		rc = text->data ? -errno : -ENOMEM;
	close_descriptor(&fd);
	return rc;
}

static int write_without_secrets(struct slice yaml, struct config_memory *memory, int folder)
{
	struct slice copy = SLICE_NONE;
	int fd, rc;

	if (!config_member(config_parse_verbatim(yaml, memory), "model_list")) /* LiteLLM's secrets are not known */
		copy = secrets_to_variables(memory, yaml);
	if (!copy.data)
		return memory->failed ? -ENOMEM : -ENOENT;
	rc = fd = files_create(folder, CONFIGURATION_HERE);
	if (fd >= 0)
		rc = file_write_all(fd, copy);
	if (rc == 0 && fsync(fd) < 0)
		rc = -errno;
	close_descriptor(&fd);
	return rc;
}

int config_copy_write(const struct arguments *arguments, const char *data_dir, int folder)
{
	char beside[2 * PATH_MAX];
	const char *path = find_file(arguments, data_dir, beside);
	struct config_memory memory;
	struct text yaml;
	int fd, rc;

	if (!path)
		return -ENOENT;
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC | (path == beside ? O_NOFOLLOW : 0));
	config_memory_init(&memory, MEMORY_BYTES_MAX);
	rc = read_text(fd < 0 ? -errno : fd, &memory, &yaml);
	if (rc == 0)
		rc = write_without_secrets(text_slice(&yaml), &memory, folder);
	config_memory_fini(&memory);
	// cppcheck-suppress resourceLeak ; read_text() closes the file
	return rc;
}

static const char *note_variable(void *names, const char *name)
{
	if (strcmp(name, DEMO_URL_VARIABLE) != 0) /* the gateway sets that one */
		trie_put(names, slice_of_string(name), NULL, NULL);
	return "set";
}

bool config_copy_tell(int folder, const char *path)
{
	struct trie names = {0};
	struct config_memory memory;
	struct config_report ignored;
	struct text yaml;
	bool exists;

	config_memory_init(&memory, MEMORY_BYTES_MAX);
	config_report_init(&ignored, &memory);
	exists = read_text(files_open(folder, CONFIGURATION_HERE), &memory, &yaml) == 0;
	if (exists) {
		config_parse(
			&(struct config_source){
				.yaml = text_slice(&yaml), .lookup = note_variable, .lookup_context = &names},
			&memory, &ignored);
		printf("The configuration is in %s/" CONFIGURATION_HERE "%s", path,
			names.count ? ", without the values of its variables:" : ".");
		for (const struct trie_entry *at = trie_first(&names); at; at = trie_after(&names, at->name))
			printf(" %.*s", SLICE_ARGUMENTS(at->name));
		putchar('\n');
	}
	trie_fini(&names);
	config_memory_fini(&memory);
	return exists;
}
