#include "tls/issuers.h"

#include "core/why.h"
#include "tls/certificate.h"
#include "tls/chain.h"
#include "tls/secret.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <wolfssl/options.h>
#include <wolfssl/ssl.h>
#include <wolfssl/wolfcrypt/error-crypt.h>

/* Where distributions keep the store in one file: Debian and its kin, Fedora and its kin, Alpine and SUSE. */
static const char *const system_stores[] = {
	"/etc/ssl/certs/ca-certificates.crt",
	"/etc/pki/tls/certs/ca-bundle.crt",
	"/etc/ssl/ca-bundle.pem",
	"/etc/ssl/cert.pem",
};

static const char *store_from_environment(void)
{
	const char *path = getenv("SSL_CERT_FILE");

	return path && *path ? path : NULL;
}

const char *tls_issuers_of_system(void)
{
	const char *path = store_from_environment();

	for (size_t i = 0; !path && i < countof(system_stores); i++)
		if (access(system_stores[i], R_OK) == 0)
			path = system_stores[i];
	return path;
}

/*
 * Loads the certificates one by one, because wolfSSL's result for a whole file does not show which it rejected. Returns
 * how many certificates there are.
 */
static unsigned trust_each(WOLFSSL_CTX *ctx, const char *pem, size_t bytes, struct tls_skipped_issuers *skipped)
{
	static const char last_line[] = "-----END CERTIFICATE-----";
	unsigned count = 0;

	for (const char *at = pem, *end; (end = memmem(at, bytes - (size_t)(at - pem), last_line, strlen(last_line)));
		at = end) {
		int rc;

		end += strlen(last_line);
		count++;
		rc = wolfSSL_CTX_load_verify_buffer(ctx, (const byte *)at, end - at, WOLFSSL_FILETYPE_PEM);
		if (rc == ASN_AFTER_DATE_E || rc == ASN_BEFORE_DATE_E)
			skipped->outdated_count++;
		else if (rc != WOLFSSL_SUCCESS && skipped->unusable_count++ == 0)
			skipped->first_unusable_at = count;
	}
	return count;
}

static int trust_file(
	WOLFSSL_CTX *ctx, const char *path, struct tls_skipped_issuers *skipped, char *why, size_t why_bytes)
{
	size_t bytes;
	char *pem = tls_pem_read(path, &bytes, why, why_bytes);
	unsigned count;

	if (!pem)
		return -EINVAL;
	count = trust_each(ctx, pem, bytes, skipped);
	secret_give(pem, bytes);
	if (count > skipped->unusable_count)
		return 0;
	return fail_why(-EINVAL, why, why_bytes, "%s holds no certificate of an issuer in PEM form", path);
}

int tls_issuers_trust(
	WOLFSSL_CTX *ctx, const char *path, struct tls_skipped_issuers *skipped, char *why, size_t why_bytes)
{
	const char *file = path ? path : tls_issuers_of_system();
	int rc;

	*skipped = (struct tls_skipped_issuers){0};
	tls_chain_judge_peers(ctx);
	if (!file)
		return fail_why(-ENOENT, why, why_bytes,
			"the system has no store of trusted issuers (the package ca-certificates); name a file as ca");
	rc = trust_file(ctx, file, skipped, why, why_bytes);
	if (rc < 0 && !path && store_from_environment())
		snprintf(why + strlen(why), why_bytes - strlen(why), " (SSL_CERT_FILE names this file)");
	return rc;
}
