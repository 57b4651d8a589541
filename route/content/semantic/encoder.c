/* The file is read and not mapped, so that nothing that happens to it later can harm the process: see encoder.h. */
#include "route/content/semantic/encoder.h"

#include "route/content/semantic/installed.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

struct encoder {
	int fd;
	struct encoder_file *file; /* this and the next are NULL until it is loaded */
	struct bert *bert;
};

static const char *read_beginning(int fd, void *to, size_t bytes)
{
	for (size_t at = 0; at < bytes;) {
		ssize_t got = pread(fd, (char *)to + at, bytes - at, (off_t)at);

		if (got <= 0)
			return got ? strerror(errno) : "the file is cut short";
		at += (size_t)got;
	}
	return NULL;
}

static const char *check_kind(int fd)
{
	char magic[sizeof(ENCODER_MAGIC) - 1];
	struct stat file;

	if (fstat(fd, &file) < 0)
		return strerror(errno);
	if (read_beginning(fd, magic, sizeof(magic)) || memcmp(magic, ENCODER_MAGIC, sizeof(magic)) != 0)
		return "the file is not an encoder model of this version";
	return (size_t)file.st_size == sizeof(struct encoder_file) ? NULL : "the file is damaged: its size is wrong";
}

const char *encoder_open(struct encoder **encoder, const char *path)
{
	const char *problem = bert_obstacle();
	int fd;

	*encoder = NULL;
	if (problem)
		return problem;
	fd = installed_open(path, "encoder.model");
	if (fd < 0)
		return !path && errno == ENOENT ? "encoder.model is not installed" : strerror(errno);
	problem = check_kind(fd);
	*encoder = problem ? NULL : calloc(1, sizeof(**encoder));
	if (!*encoder) {
		close(fd);
		return problem ? problem : "out of memory";
	}
	(*encoder)->fd = fd;
	return NULL;
}

static const char *read_whole(int fd, struct encoder_file *file)
{
	size_t head_bytes = offsetof(struct encoder_file, wordpiece);
	const char *problem = read_beginning(fd, file, sizeof(*file));

	if (!problem && crc32_z(0, (const Bytef *)file + head_bytes, sizeof(*file) - head_bytes) != file->checksum)
		return "the file is damaged: its checksum is wrong";
	return problem;
}

const char *encoder_load(struct encoder *encoder)
{
	struct encoder_file *file;
	const char *problem;

	if (encoder->bert)
		return NULL;
	file = malloc(sizeof(*file));
	problem = file ? read_whole(encoder->fd, file) : NULL;
	encoder->bert = file && !problem ? bert_open(&file->weights) : NULL;
	if (!encoder->bert) {
		free(file);
		return problem ? problem : "out of memory";
	}
	encoder->file = file;
	return NULL;
}

void encoder_close(struct encoder *encoder)
{
	if (!encoder)
		return;
	bert_close(encoder->bert);
	free(encoder->file);
	close(encoder->fd);
	free(encoder);
}

/* The sum over the tokens serves as their mean: a cosine does not depend on length. */
bool encoder_embed(struct encoder *encoder, struct slice text, const atomic_bool *cancelled, struct vector *vector,
	int8_t memory[static ENCODER_DIMENSIONS])
{
	int32_t tokens[WORDPIECE_TOKENS_MAX];
	unsigned count = wordpiece_tokenize(&encoder->file->wordpiece, text, tokens);
	float sum[ENCODER_DIMENSIONS] = {0};

	return bert_run(encoder->bert, tokens, count, cancelled, sum) &&
	       vector_make(vector, memory, sum, ENCODER_DIMENSIONS);
}
