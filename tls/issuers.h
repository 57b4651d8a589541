/* The issuers that one side trusts: where the system keeps its own, and the reading of a PEM file of them. */
#ifndef TLS_ISSUERS_H
#define TLS_ISSUERS_H

#include <stddef.h>

struct WOLFSSL_CTX;

/* The certificates of a file that are not trusted. */
struct tls_skipped_issuers {
	unsigned outdated_count;    /* outside their dates */
	unsigned unusable_count;    /* refused by wolfSSL for another reason */
	unsigned first_unusable_at; /* its number among the file's certificates, from 1 */
};

/* The file that SSL_CERT_FILE names, or else the distribution's store. NULL: there is none. */
const char *tls_issuers_of_system(void);

/* Trusts the issuers of a PEM file, or with NULL those of the system. -errno and `why`, which names the file. */
int tls_issuers_trust(
	struct WOLFSSL_CTX *ctx, const char *path, struct tls_skipped_issuers *skipped, char *why, size_t why_bytes);

#endif
