/* See rs256.h. The decoded key lies in the secret heap, which is wiped. Its PEM is the caller's. */
#include "route/provider_auth/rs256.h"

#include "tls/entropy.h"
#include "tls/secret_heap.h"

#include <errno.h>
#include <wolfssl/options.h>

#include <wolfssl/wolfcrypt/asn_public.h>
#include <wolfssl/wolfcrypt/rsa.h>
#include <wolfssl/wolfcrypt/signature.h>

enum { SIGNATURE_BYTES_MIN = 256, DER_BYTES_MAX = 4096, PEM_BYTES_MAX = 16384 };

struct signer {
	RsaKey key;
	WC_RNG random;
	byte der[DER_BYTES_MAX];
};

static int sign_with_key(struct signer *signer, struct slice message, unsigned char *signature)
{
	int size = wc_RsaEncryptSize(&signer->key), rc;
	word32 bytes = (word32)size;

	if (size < SIGNATURE_BYTES_MIN || size > RS256_BYTES_MAX)
		return -EINVAL;
	if (wc_InitRng(&signer->random) != 0)
		return -ENOMEM;
	rc = wc_SignatureGenerate(WC_HASH_TYPE_SHA256, WC_SIGNATURE_TYPE_RSA_W_ENC, (const byte *)message.data,
		(word32)message.size, signature, &bytes, &signer->key, sizeof(signer->key), &signer->random);
	wc_FreeRng(&signer->random);
	return rc == 0 ? (int)bytes : -EINVAL;
}

static int sign_with_pem(struct signer *signer, struct slice pem, struct slice message, unsigned char *signature)
{
	int der_bytes = wc_KeyPemToDer((const byte *)pem.data, (int)pem.size, signer->der, DER_BYTES_MAX, NULL);
	word32 at = 0;

	if (der_bytes <= 0 || wc_RsaPrivateKeyDecode(signer->der, &at, &signer->key, (word32)der_bytes) != 0)
		return -EINVAL;
	return sign_with_key(signer, message, signature);
}

int rs256_sign(struct slice pem, struct slice message, unsigned char signature[static RS256_BYTES_MAX])
{
	struct signer *signer;
	int rc = -ENOMEM;

	if (!pem.size || pem.size > PEM_BYTES_MAX)
		return -EINVAL;
	tls_entropy_set_up();
	signer = secret_heap_take(sizeof(*signer));
	if (signer && wc_InitRsaKey(&signer->key, NULL) == 0) {
		rc = sign_with_pem(signer, pem, message, signature);
		wc_FreeRsaKey(&signer->key);
	}
	secret_heap_give(signer);
	return rc;
}
