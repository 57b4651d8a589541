#include "tools/tollgate/backup/files.h"

#include "core/text.h"
#include "tools/tollgate/cli/private_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/sha256.h>

static int checked(int result)
{
	return result < 0 ? -errno : result;
}

static int close_with(int fd, int result)
{
	if (fd >= 0)
		close(fd);
	return result;
}

int files_open_folder(int parent, const char *name)
{
	return checked(openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

/* As root, gives the file to the folder's owner. Returns `fd`, or -errno after closing it. */
static int give_to_owner(int folder, int fd)
{
	struct stat status;

	if (fd < 0 || geteuid() != 0)
		return fd;
	if (fstat(folder, &status) < 0 || (status.st_uid != 0 && fchown(fd, status.st_uid, status.st_gid) < 0))
		return close_with(fd, -errno);
	return fd;
}

int files_make_folder(int parent, const char *name)
{
	return mkdirat(parent, name, 0700) < 0 ? -errno : give_to_owner(parent, files_open_folder(parent, name));
}

static const char *name_of(const char *path)
{
	const char *slash = strchr(path, '/');

	return slash ? slash + 1 : path;
}

static int open_parent(int folder, const char *path, bool make)
{
	char name[NAME_MAX + 1] = ".";
	int parent;

	if (name_of(path) != path)
		snprintf(name, sizeof(name), "%.*s", (int)(name_of(path) - path - 1), path);
	if (path[0] == '.' || strchr(name_of(path), '/'))
		return -EINVAL;
	parent = files_open_folder(folder, name);
	return parent == -ENOENT && make ? files_make_folder(folder, name) : parent;
}

static int sync_parent(int folder, const char *path)
{
	int parent = open_parent(folder, path, false);

	return parent < 0 ? parent : close_with(parent, checked(fsync(parent)));
}

int files_open(int folder, const char *path)
{
	int parent = open_parent(folder, path, false), fd;
	struct stat status;

	if (parent < 0)
		return parent;
	fd = close_with(parent, checked(openat(parent, name_of(path), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)));
	if (fd >= 0 && (fstat(fd, &status) < 0 || !S_ISREG(status.st_mode)))
		return close_with(fd, -EINVAL);
	return fd;
}

int files_create(int folder, const char *path)
{
	int parent = open_parent(folder, path, true), fd;

	if (parent < 0)
		return parent;
	fd = checked(openat(parent, name_of(path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
	return close_with(parent, give_to_owner(parent, fd));
}

/* Hashes `in`, and copies it to `out` unless that is -1. */
static int read_through(int in, int out, struct file_sum *sum)
{
	byte piece[64 << 10], hash[WC_SHA256_DIGEST_SIZE];
	struct text hex = text_over(sum->sha256, sizeof(sum->sha256) - 1);
	ssize_t size = 0;
	wc_Sha256 sha;
	int rc = 0;

	*sum = (struct file_sum){.bytes = 0};
	wc_InitSha256(&sha);
	while (rc == 0 && (size = read(in, piece, sizeof(piece))) > 0) {
		wc_Sha256Update(&sha, piece, (word32)size);
		sum->bytes += (uint64_t)size;
		rc = out >= 0 ? file_write_all(out, slice_of(piece, (size_t)size)) : 0;
	}
	if (size < 0)
		rc = -errno;
	wc_Sha256Final(&sha, hash);
	wc_Sha256Free(&sha);
	text_hex(&hex, hash, sizeof(hash));
	return rc;
}

int files_sum(int folder, const char *path, struct file_sum *sum)
{
	int in = files_open(folder, path);

	return in < 0 ? in : close_with(in, read_through(in, -1, sum));
}

int files_copy(int from, int to, const char *path, struct file_sum *sum)
{
	int in = files_open(from, path);
	int out = in < 0 ? in : files_create(to, path);
	int rc = out < 0 ? out : read_through(in, out, sum);

	if (rc == 0)
		rc = checked(fsync(out));
	if (rc == 0) {
		posix_fadvise(out, 0, 0, POSIX_FADV_DONTNEED); /* so that the check reads the disk */
		rc = sync_parent(to, path);
	}
	return close_with(in, close_with(out, rc));
}

int files_link(int from, int to, const char *path)
{
	int source = open_parent(from, path, false);
	int target = source < 0 ? source : open_parent(to, path, true);
	int rc = target < 0 ? target : checked(linkat(source, name_of(path), target, name_of(path), 0));

	if (rc == 0)
		rc = checked(fsync(target));
	return close_with(source, close_with(target, rc));
}

int files_each(int folder, int (*each)(void *context, const char *name), void *context)
{
	int own = files_open_folder(folder, "."), rc = 0;
	DIR *names = own < 0 ? NULL : fdopendir(own);

	if (!names)
		return close_with(own, own < 0 ? own : -errno);
	while (rc == 0) {
		const struct dirent *entry;

		errno = 0;
		// cppcheck-suppress readdirCalled ; the stream is this thread's own
		entry = readdir(names);
		if (!entry) {
			rc = -errno;
			break;
		}
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			rc = each(context, entry->d_name);
	}
	closedir(names);
	return rc;
}

int files_remove_entry(void *folder, const char *name)
{
	return files_remove_tree(*(int *)folder, name);
}

int files_remove_tree(int parent, const char *name)
{
	int folder, rc;

	if (unlinkat(parent, name, 0) == 0 || errno == ENOENT)
		return 0;
	folder = errno == EISDIR ? files_open_folder(parent, name) : -errno;
	if (folder < 0)
		return folder;
	rc = close_with(folder, files_each(folder, files_remove_entry, &folder));
	return rc < 0 ? rc : checked(unlinkat(parent, name, AT_REMOVEDIR));
}
