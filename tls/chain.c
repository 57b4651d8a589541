/* See chain.h. Nothing is verified yet when this runs, and no signature is checked here. */
#include "tls/chain.h"

#include "core/slice.h"
#include "tls/der.h"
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
	Signer *anchor;                     /* the trusted issuer of the path's last, or NULL */
};

/* Sets cert->ca to the first trusted certificate that has the name and key id of its issuer, if there is one. */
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

static struct slice without_leading_zeros(struct slice number)
{
	while (number.size && !number.data[0])
		number = slice_after(number, 1);
	return number;
}

/* An authorityKeyIdentifier may name one certificate of the issuer's key, by its serial number and its issuer. */
static bool names_other_certificate(const DecodedCert *cert, const DecodedCert *issuer)
{
	struct slice serial = slice_of(cert->extAuthKeyIdIssuerSN, cert->extAuthKeyIdIssuerSNSz);
	struct slice name = slice_of(cert->extAuthKeyIdIssuer, cert->extAuthKeyIdIssuerSz);

	if (serial.size && !slice_equal(without_leading_zeros(serial),
				   without_leading_zeros(slice_of(issuer->serial, (size_t)issuer->serialSz))))
		return true;
	return der_enter(&name, DER_SEQUENCE) &&
	       !slice_equal(name, slice_of(issuer->issuerRaw, (size_t)issuer->issuerRawLen));
}

static bool names_as_issuer(const DecodedCert *cert, const DecodedCert *issuer)
{
	return memcmp(cert->issuerHash, issuer->subjectHash, KEYID_SIZE) == 0 &&
	       !names_other_certificate(cert, issuer) &&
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

/* It also checks the dates, since a trusted certificate may have expired after it was loaded. */
static int decode_trusted(DecodedCert *cert, const Signer *trusted)
{
	InitDecodedCert(cert, trusted->derCert->buffer, trusted->derCert->length, NULL);
	return ParseCert(cert, CA_TYPE, VERIFY, NULL);
}

/* A certificate that has signed itself is trusted only as it is, and not for its key. */
static bool is_anchored_at(const DecodedCert *cert, const DecodedCert *trusted)
{
	if (names_as_issuer(cert, cert))
		return slice_equal(slice_of(cert->source, cert->maxIdx), slice_of(trusted->source, trusted->maxIdx));
	return names_as_issuer(cert, trusted);
}

/*
 * A root that was renewed has several certificates, which follow cert->ca in the store, the last of the file first.
 * Returns the first of the file that is within its dates, or else any. NULL: none has issued `cert`.
 */
static Signer *find_anchor(const DecodedCert *cert)
{
	Signer *found = NULL;

	for (Signer *signer = cert->ca; signer; signer = signer->next) {
		DecodedCert trusted;
		int rc;

		if (memcmp(signer->subjectKeyIdHash, cert->ca->subjectKeyIdHash, SIGNER_DIGEST_SIZE) != 0)
			continue;
		rc = decode_trusted(&trusted, signer);
		if ((!rc || !found) && is_anchored_at(cert, &trusted))
			found = signer;
		FreeDecodedCert(&trusted);
	}
	return found;
}

/* A trusted issuer comes before one that the peer shows, so a cross-signature above a trusted root does not matter. */
static void find_path(struct chain *chain)
{
	const DecodedCert *cert = &chain->shown[0];

	do {
		chain->path[chain->path_count++] = cert;
		chain->anchor = find_anchor(cert);
	} while (!chain->anchor && !names_as_issuer(cert, cert) && (cert = take_issuer(chain, cert)));
}

static int judge_anchor(const struct chain *chain, unsigned below_count)
{
	DecodedCert cert;
	int rc = decode_trusted(&cert, chain->anchor);

	if (!rc)
		rc = tls_fitness_of_issuer(&cert, chain->purpose, below_count);
	FreeDecodedCert(&cert);
	return rc;
}

static int judge_issuers(const struct chain *chain)
{
	unsigned below_count = 0;
	int rc = tls_fitness_of_signature(chain->path[0]);

	for (unsigned i = 1; !rc && i < chain->path_count; i++) {
		rc = tls_fitness_of_issuer(chain->path[i], chain->purpose, below_count);
		if (!rc)
			rc = tls_fitness_of_signature(chain->path[i]);
		below_count += !chain->path[i]->selfSigned;
	}
	return rc ? rc : judge_anchor(chain, below_count);
}

static int judge_path(const struct chain *chain)
{
	const DecodedCert *own = chain->path[0];
	int rc = chain->anchor ? tls_fitness_of_peer(own, chain->purpose) : ASN_NO_SIGNER_E;

	/* If the peer's own certificate has signed itself, then it is the anchor. */
	return rc || names_as_issuer(own, own) ? rc : judge_issuers(chain);
}

static void keep_only_path(const struct chain *chain, WOLFSSL_BUFFER_INFO *ders, int *count)
{
	WOLFSSL_BUFFER_INFO shown[SHOWN_MAX];

	memcpy(shown, ders, chain->shown_count * sizeof(*ders));
	for (unsigned i = 0; i < chain->path_count; i++)
		ders[i] = shown[chain->path[i] - chain->shown];
	*count = (int)chain->path_count;
}

static int on_chain(WOLFSSL *ssl, WOLFSSL_CERT_MANAGER *trusted, WOLFSSL_BUFFER_INFO *ders, int *count, Signer **anchor)
{
	struct chain chain = {.purpose = wolfSSL_GetSide(ssl) == WOLFSSL_CLIENT_END ? TLS_FOR_SERVER : TLS_FOR_CLIENT};
	int rc;

	assert(*count > 0 && *count <= SHOWN_MAX);
	rc = decode_all(&chain, ders, (unsigned)*count, trusted);
	if (!rc) {
		find_path(&chain);
		keep_only_path(&chain, ders, count);
		*anchor = chain.anchor;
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
