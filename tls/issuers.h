/* Finds the system's trusted issuers, and loads trusted issuers from a PEM file. */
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

/* Returns the file that SSL_CERT_FILE names, else the distribution's store, or NULL if there is none. */
const char *tls_issuers_of_system(void);

/* Trusts the issuers of a PEM file, or the system's if `path` is NULL. On -errno, `why` names the file. */
int tls_issuers_trust(
	struct WOLFSSL_CTX *ctx, const char *path, struct tls_skipped_issuers *skipped, char *why, size_t why_bytes);

#endif
