#include "tls/fitness.h"

#include "tls/der.h"

#include <wolfssl/options.h>
#include <wolfssl/ssl.h>
#include <wolfssl/error-ssl.h>
#include <wolfssl/wolfcrypt/asn.h>
#include <wolfssl/wolfcrypt/ecc.h>

enum { RSA_MIN_BYTES = 2048 / 8, CURVE_MIN_BYTES = 224 / 8, TAG_PSS_HASH = 0xa0, VERSION_1 = 0 };

static const struct {
	struct slice extended_usage;
	unsigned key_usages; /* the peer's own certificate needs one of them */
	unsigned netscape_type;
} purposes[] = {
	[TLS_FOR_SERVER] = {SLICE_INIT("\x2b\x06\x01\x05\x05\x07\x03\x01"),
		KEYUSE_DIGITAL_SIG | KEYUSE_KEY_ENCIPHER | KEYUSE_KEY_AGREE, WC_NS_SSL_SERVER},
	[TLS_FOR_CLIENT] = {SLICE_INIT("\x2b\x06\x01\x05\x05\x07\x03\x02"), KEYUSE_DIGITAL_SIG | KEYUSE_KEY_AGREE,
		WC_NS_SSL_CLIENT},
};

/* wolfSSL's own limit counts the bytes of the whole encoded key, and not the bits of its modulus. */
static bool is_strong_rsa(struct slice key)
{
	if (!der_enter(&key, DER_SEQUENCE) || !der_enter(&key, DER_INTEGER))
		return false;
	while (key.size && !key.data[0])
		key = slice_after(key, 1);
	return key.size > RSA_MIN_BYTES || (key.size == RSA_MIN_BYTES && (unsigned char)key.data[0] & 0x80);
}

static bool has_strong_key(const DecodedCert *cert)
{
	if (cert->keyOID == RSAk || cert->keyOID == RSAPSSk)
		return is_strong_rsa(slice_of(cert->publicKey, cert->pubKeySize));
	if (cert->keyOID == ECDSAk)
		return wc_ecc_get_curve_size_from_id(wc_ecc_get_oid(cert->pkCurveOID, NULL, NULL)) >= CURVE_MIN_BYTES;
	return cert->keyOID == ED25519k;
}

/*
 * wolfSSL's bits will not do: it tells usages apart by the sum of their identifiers' bytes, which others share. An
 * extendedKeyUsage has to list the purpose itself: anyExtendedKeyUsage is not enough.
 */
static bool may_serve(const DecodedCert *cert, enum tls_purpose purpose)
{
	struct slice usages = slice_of(cert->extExtKeyUsageSrc, cert->extExtKeyUsageSz);
	struct der_element usage;

	while (der_take(&usages, &usage))
		if (slice_equal(usage.content, purposes[purpose].extended_usage))
			return true;
	return !cert->extExtKeyUsageSet;
}

static int fitness_of_any(const DecodedCert *cert, enum tls_purpose purpose)
{
	if (!has_strong_key(cert))
		return cert->keyOID == ECDSAk ? ECC_KEY_SIZE_E : RSA_KEY_SIZE_E;
	return may_serve(cert, purpose) ? 0 : EXTKEYUSE_AUTH_E;
}

static bool lacks_key_usage(const DecodedCert *cert, unsigned usages)
{
	return cert->extKeyUsageSet && !(cert->extKeyUsage & usages);
}

int tls_fitness_of_peer(const DecodedCert *cert, enum tls_purpose purpose)
{
	if (lacks_key_usage(cert, purposes[purpose].key_usages))
		return KEYUSE_SIGNATURE_E;
	if (cert->nsCertType && !(cert->nsCertType & purposes[purpose].netscape_type))
		return EXTKEYUSE_AUTH_E;
	return fitness_of_any(cert, purpose);
}

/* An issuer has CA:TRUE, or is a root of version 1. Its keyUsage, if it has one, lists keyCertSign. */
int tls_fitness_of_issuer(const DecodedCert *cert, enum tls_purpose purpose, unsigned below_count)
{
	bool is_old_root = cert->version == VERSION_1 && cert->selfSigned; /* that version has no extensions */

	if (!(cert->isCA || is_old_root) || lacks_key_usage(cert, KEYUSE_KEY_CERT_SIGN))
		return NOT_CA_ERROR;
	if (cert->pathLengthSet && below_count > cert->pathLength)
		return ASN_PATHLEN_INV_E;
	return fitness_of_any(cert, purpose);
}

/* SHA-2 and SHA-3 are below 2.16.840.1.101.3.4.2. Parameters that name no hash mean SHA-1 (RFC 4055 section 3.1). */
static bool names_strong_hash(struct slice parameters)
{
	return der_enter(&parameters, DER_SEQUENCE) && der_enter(&parameters, TAG_PSS_HASH) &&
	       der_enter(&parameters, DER_SEQUENCE) && der_enter(&parameters, DER_OBJECT) &&
	       slice_starts_with(parameters, SLICE("\x60\x86\x48\x01\x65\x03\x04\x02"));
}

int tls_fitness_of_signature(const DecodedCert *cert)
{
	static const word32 strong[] = {CTC_SHA256wRSA, CTC_SHA384wRSA, CTC_SHA512wRSA, CTC_SHA224wRSA,
		CTC_SHA256wECDSA, CTC_SHA384wECDSA, CTC_SHA512wECDSA, CTC_SHA224wECDSA, CTC_ED25519, CTC_SHA3_224wRSA,
		CTC_SHA3_256wRSA, CTC_SHA3_384wRSA, CTC_SHA3_512wRSA, CTC_SHA3_224wECDSA, CTC_SHA3_256wECDSA,
		CTC_SHA3_384wECDSA, CTC_SHA3_512wECDSA};

	if (cert->signatureOID == CTC_RSASSAPSS &&
		names_strong_hash(slice_of(cert->source + cert->sigParamsIndex, cert->sigParamsLength)))
		return 0;
	for (size_t i = 0; i < countof(strong); i++)
		if (cert->signatureOID == strong[i])
			return 0;
	return ASN_SIG_HASH_E;
}
