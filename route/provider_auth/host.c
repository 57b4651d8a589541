/* The process's variables, files and trusted CAs, as token exchanges read them. */
#include "route/provider_auth/token_exchange.h"

#include "core/kconfig.h"
#include "tls/client.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *variable(const struct token_exchange_host *host, const char *name)
{
	(void)host;
	return getenv(name);
}

static int read_open_file(int fd, struct config_memory *memory, struct slice *content)
{
	struct stat status;
	ssize_t bytes;
	char *data;

	if (fstat(fd, &status) < 0)
		return -errno;
	if (!S_ISREG(status.st_mode))
		return S_ISDIR(status.st_mode) ? -EISDIR : -ESPIPE;
	if (status.st_size > TOKEN_EXCHANGE_DOCUMENT_BYTES_MAX)
		return -EFBIG;
	data = config_alloc(memory, (size_t)status.st_size + 1, 1);
	if (!data)
		return -ENOMEM;
	bytes = read(fd, data, (size_t)status.st_size + 1);
	if (bytes < 0)
		return -errno;
	*content = slice_of(data, (size_t)bytes);
	return bytes == status.st_size ? 0 : -EAGAIN; /* somebody is writing it */
}

/* The path is opened anew each time, so a replaced file or link is followed. O_NONBLOCK: a pipe must not hang us. */
static int read_file(
	const struct token_exchange_host *host, const char *path, struct config_memory *memory, struct slice *content)
{
	int rc, fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);

	(void)host;
	if (fd < 0)
		return -errno;
	rc = read_open_file(fd, memory, content);
	close(fd);
	return rc;
}

const struct token_exchange_host token_exchange_this_host = {variable, read_file};

bool token_exchange_load_issuers(struct token_exchange *exchange, struct tls_client **issuers)
{
	const struct tls_client_options options = {.ca = exchange->credential->identity.ca};
	char why[TOKEN_EXCHANGE_WHY_BYTES] = "https needs CONFIG_TLS, which is not in this build";

	if (*issuers || !exchange->request.url.https ||
		(CONFIG(TLS) && tls_client_make(issuers, &options, why, sizeof(why)) == 0))
		return true;
	token_exchange_fail(exchange, "%s", why);
	return false;
}
