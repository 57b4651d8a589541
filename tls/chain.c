/* See chain.h. Nothing is verified yet when this runs, so each certificate is decoded once, and no signature is
 * checked. */
#include "tls/chain.h"

#include "core/slice.h"
#include "tls/fitness.h"

#include <assert.h>

#include <wolfssl/options.h>
#include <wolfssl/ssl.h>
#include <wolfssl/error-ssl.h>
#include <wolfssl/wolfcrypt/asn.h>

enum { SHOWN_MAX = 9 }; /* wolfSSL's MAX_CHAIN_DEPTH */

struct chain {
	enum tls_purpose purpose;
	unsigned shown_count, path_count;
	DecodedCert shown[SHOWN_MAX];       /* as they came, the peer's own first */
	bool is_candidate[SHOWN_MAX];       /* it could be decoded, and is not on the path yet */
	const DecodedCert *path[SHOWN_MAX]; /* from the peer's own upwards */
};

/* Sets cert->ca to the trusted issuer that wolfSSL would verify it with, if there is one. */
static int decode(DecodedCert *cert, const WOLFSSL_BUFFER_INFO *der, WOLFSSL_CERT_MANAGER *trusted)
{
	int rc;

	InitDecodedCert(cert, der->buffer, der->length, NULL);
	rc = ParseCert(cert, CERT_TYPE, VERIFY_NAME, trusted);
	if (rc == ASN_NO_SIGNER_E || rc == ASN_NAME_INVALID_E || rc == ASN_BEFORE_DATE_E || rc == ASN_AFTER_DATE_E)
		return 0; /* wolfSSL says so again if the certificate is on the path */
	return rc;
}

/* A certificate of an unknown kind may come along unused, but a malformed one may not. */
static int decode_all(
	struct chain *chain, const WOLFSSL_BUFFER_INFO *ders, unsigned count, WOLFSSL_CERT_MANAGER *trusted)
{
	while (chain->shown_count < count) {
		unsigned i = chain->shown_count++;
		int rc = decode(&chain->shown[i], &ders[i], trusted);

		if (rc && (i == 0 || rc == ASN_PARSE_E || rc == BUFFER_E || rc == MEMORY_E))
			return rc;
		chain->is_candidate[i] = i > 0 && rc == 0;
	}
	return 0;
}

static bool names_as_issuer(const DecodedCert *cert, const DecodedCert *issuer)
{
	return memcmp(cert->issuerHash, issuer->subjectHash, KEYID_SIZE) == 0 &&
	       (!cert->extAuthKeyIdSz || !issuer->extSubjKeyIdSet ||
		       memcmp(cert->extAuthKeyId, issuer->extSubjKeyId, KEYID_SIZE) == 0);
}

/* The first that is within its dates, or else any. NULL: the peer has shown none. */
static const DecodedCert *take_issuer(struct chain *chain, const DecodedCert *cert)
{
	const DecodedCert *found = NULL;

	for (unsigned i = 0; i < chain->shown_count && (!found || found->badDate); i++)
		if (chain->is_candidate[i] && names_as_issuer(cert, &chain->shown[i]))
			found = &chain->shown[i];
	if (found)
		chain->is_candidate[found - chain->shown] = false;
	return found;
}

/* A trusted issuer comes before one that the peer shows, so a cross-signature above a trusted root does not matter. */
static void find_path(struct chain *chain)
{
	const DecodedCert *cert = &chain->shown[0];

	do
		chain->path[chain->path_count++] = cert;
	while (!cert->ca && !names_as_issuer(cert, cert) && (cert = take_issuer(chain, cert)));
}

static int judge_trusted(const DerBuffer *der, enum tls_purpose purpose, unsigned below_count)
{
	DecodedCert cert;
	int rc;

	InitDecodedCert(&cert, der->buffer, der->length, NULL);
	rc = ParseCert(&cert, CA_TYPE, NO_VERIFY, NULL);
	if (!rc)
		rc = tls_fitness_of_issuer(&cert, purpose, below_count);
	FreeDecodedCert(&cert);
	return rc;
}

static int judge_issuers(const struct chain *chain, const DerBuffer *trusted)
{
	unsigned below_count = 0;
	int rc = tls_fitness_of_signature(chain->path[0]);

	for (unsigned i = 1; !rc && i < chain->path_count; i++) {
		rc = tls_fitness_of_issuer(chain->path[i], chain->purpose, below_count);
		if (!rc)
			rc = tls_fitness_of_signature(chain->path[i]);
		below_count += !chain->path[i]->selfSigned;
	}
	return rc ? rc : judge_trusted(trusted, chain->purpose, below_count);
}

static int judge_path(const struct chain *chain)
{
	const DecodedCert *top = chain->path[chain->path_count - 1];
	const DerBuffer *trusted = top->ca ? top->ca->derCert : NULL;
	int rc = trusted ? tls_fitness_of_peer(chain->path[0], chain->purpose) : ASN_NO_SIGNER_E;

	if (rc)
		return rc;
	if (chain->path_count == 1 &&
		slice_equal(slice_of(top->source, top->maxIdx), slice_of(trusted->buffer, trusted->length)))
		return 0; /* the peer's own certificate is trusted */
	return names_as_issuer(top, top) ? ASN_SELF_SIGNED_E : judge_issuers(chain, trusted);
}

static void keep_only_path(const struct chain *chain, WOLFSSL_BUFFER_INFO *ders, int *count)
{
	WOLFSSL_BUFFER_INFO shown[SHOWN_MAX];

	memcpy(shown, ders, chain->shown_count * sizeof(*ders));
	for (unsigned i = 0; i < chain->path_count; i++)
		ders[i] = shown[chain->path[i] - chain->shown];
	*count = (int)chain->path_count;
}

static int on_chain(WOLFSSL *ssl, WOLFSSL_CERT_MANAGER *trusted, WOLFSSL_BUFFER_INFO *ders, int *count)
{
	struct chain chain = {.purpose = wolfSSL_GetSide(ssl) == WOLFSSL_CLIENT_END ? TLS_FOR_SERVER : TLS_FOR_CLIENT};
	int rc;

	assert(*count > 0 && *count <= SHOWN_MAX);
	rc = decode_all(&chain, ders, (unsigned)*count, trusted);
	if (!rc) {
		find_path(&chain);
		keep_only_path(&chain, ders, count);
		rc = judge_path(&chain);
	}
	for (unsigned i = 0; i < chain.shown_count; i++)
		FreeDecodedCert(&chain.shown[i]);
	return rc;
}

void tls_chain_judge_peers(WOLFSSL_CTX *ctx)
{
	wolfSSL_CTX_SetPathCb(ctx, on_chain);
}
