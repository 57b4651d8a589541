/* See peer.h. wolfSSL keeps the bytes of the certificate (peer-certificate.patch), and they are decoded here. */
#include "tls/peer.h"

#include "tls/alt_name.h"
#include "tls/identity.h"

#include <wolfssl/options.h>
#include <wolfssl/ssl.h>
#include <wolfssl/wolfcrypt/asn.h>
#include <wolfssl/wolfcrypt/sha256.h>

_Static_assert((int)TLS_FINGERPRINT_BYTES == (int)WC_SHA256_DIGEST_SIZE, "a fingerprint is a SHA-256");

struct peer {
	struct slice der;
	DecodedCert cert;
};

/* False: there is none, and nothing to free. */
static bool open_peer(struct peer *peer, WOLFSSL *ssl)
{
	word32 bytes;
	const byte *der = wolfSSL_GetPeerDer(ssl, &bytes);

	if (!der)
		return false;
	peer->der = slice_of(der, bytes);
	InitDecodedCert(&peer->cert, der, bytes, NULL);
	if (ParseCert(&peer->cert, CERT_TYPE, NO_VERIFY, NULL) == 0)
		return true;
	FreeDecodedCert(&peer->cert);
	return false;
}

static struct slice extensions_of(const struct peer *peer)
{
	return slice_of(peer->cert.extensions, peer->cert.extensions ? (size_t)peer->cert.extensionsSz : 0);
}

bool tls_peer_has_address(struct WOLFSSL *ssl, struct slice address)
{
	struct peer peer;
	bool found;

	if (!open_peer(&peer, ssl))
		return false;
	found = tls_alt_name_has_address(extensions_of(&peer), address);
	FreeDecodedCert(&peer.cert);
	return found;
}

void tls_peer_print(struct WOLFSSL *ssl, struct text *text)
{
	unsigned char fingerprint[TLS_FINGERPRINT_BYTES];
	struct peer peer;

	if (!open_peer(&peer, ssl))
		return;
	if (wc_Sha256Hash((const byte *)peer.der.data, (word32)peer.der.size, fingerprint) == 0)
		tls_identity_print(fingerprint, slice_of(peer.cert.subjectRaw, (size_t)peer.cert.subjectRawLen),
			extensions_of(&peer), text);
	FreeDecodedCert(&peer.cert);
}
