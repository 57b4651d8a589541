/* Ring keys, key derivation and the cipher. Each process encrypts with its own key and uses a counter as nonce. */
#include <errno.h>

#include <wolfssl/options.h>

#include <wolfssl/wolfcrypt/aes.h>
#include <wolfssl/wolfcrypt/chacha20_poly1305.h>
#include <wolfssl/wolfcrypt/hmac.h>

#include "core/kconfig.h"
#include "proto/gossip/state.h"

enum { NONCE_BYTES = 12 };

static bool derive(const struct gossip_key *key, struct slice info, uint8_t *derived, word32 bytes)
{
	return wc_HKDF(WC_SHA256, key->bytes, GOSSIP_KEY_BYTES, NULL, 0, (const byte *)info.data, (word32)info.size,
		       derived, bytes) == 0;
}

uint32_t gossip_key_fingerprint(const struct gossip_key *key)
{
	uint8_t bytes[4] = {0};
	struct unpacker reader = unpacker_over(slice_of(bytes, sizeof(bytes)));

	return derive(key, SLICE("tollgate tag"), bytes, sizeof(bytes)) ? unpack_u32(&reader) : 0;
}

bool gossip_key_psk(const struct gossip_key *key, uint8_t psk[GOSSIP_KEY_BYTES])
{
	return derive(key, SLICE("tollgate psk"), psk, GOSSIP_KEY_BYTES);
}

int gossip_set_keys(struct gossip *gossip, const struct gossip_key *keys, size_t count)
{
	uint32_t fingerprints[GOSSIP_KEYS_MAX] = {0};

	if (!count || count > GOSSIP_KEYS_MAX)
		return -EINVAL;
	for (size_t i = 0; i < count; i++) {
		fingerprints[i] = gossip_key_fingerprint(&keys[i]);
		if (!fingerprints[i])
			return -EINVAL;
	}
	if (memcmp(gossip->peers->member.fingerprints, fingerprints, sizeof(fingerprints)) == 0)
		return 0;
	memset(gossip->keys, 0, sizeof(gossip->keys));
	memcpy(gossip->keys, keys, count * sizeof(*keys));
	memcpy(gossip->peers->member.fingerprints, fingerprints, sizeof(fingerprints));
	gossip_announce(gossip);
	return 0;
}

/* The key depends on the instance, because a cloned or restored disk repeats id and boot, and would reuse nonces. */
bool gossip_derive(struct gossip *gossip, struct gossip_session *session, uint64_t id, size_t ring_index)
{
	uint32_t fingerprint = gossip->peers->member.fingerprints[ring_index];
	uint8_t bytes[40];
	struct packer info = PACKER(bytes);

	if (session->derived_from[ring_index] == fingerprint)
		return fingerprint != 0;
	pack_slice(&info, SLICE("tollgate packet"));
	pack_u64(&info, id);
	pack_fixed(&info, session->boot, 4);
	pack_u64(&info, session->instance);
	if (!derive(&gossip->keys[ring_index], packed(&info), session->keys[ring_index].bytes, GOSSIP_KEY_BYTES))
		return false;
	session->derived_from[ring_index] = fingerprint;
	return true;
}

static void make_nonce(uint8_t nonce[NONCE_BYTES], uint64_t seq)
{
	struct packer writer = packer_over(nonce, NONCE_BYTES);

	pack_fixed(&writer, 0, 4);
	pack_u64(&writer, seq);
}

static bool open_aes(Aes *aes, const struct gossip_key *key)
{
	return wc_AesInit(aes, NULL, INVALID_DEVID) == 0 && wc_AesGcmSetKey(aes, key->bytes, GOSSIP_KEY_BYTES) == 0;
}

static void close_aes(Aes *aes)
{
	wc_AesFree(aes);
	explicit_bzero(aes, sizeof(*aes));
}

bool gossip_seal(const struct gossip_key *key, uint64_t seq, struct slice text, uint8_t *packet)
{
	uint8_t nonce[NONCE_BYTES], *sealed = packet + SEAL_HEADER_BYTES;
	const byte *plain = (const byte *)text.data;
	word32 size = (word32)text.size;
	Aes aes;
	bool done;

	make_nonce(nonce, seq);
	if (!CONFIG(CLUSTER_AES_GCM))
		return wc_ChaCha20Poly1305_Encrypt(
			       key->bytes, nonce, packet, SEAL_HEADER_BYTES, plain, size, sealed, sealed + size) == 0;
	done = open_aes(&aes, key) && wc_AesGcmEncrypt(&aes, sealed, plain, size, nonce, NONCE_BYTES, sealed + size,
					      SEAL_TAG_BYTES, packet, SEAL_HEADER_BYTES) == 0;
	close_aes(&aes);
	return done;
}

bool gossip_unseal(const struct gossip_key *key, uint64_t seq, struct slice packet, uint8_t *text)
{
	const byte *header = (const byte *)packet.data, *sealed = header + SEAL_HEADER_BYTES;
	word32 size = (word32)(packet.size - SEAL_HEADER_BYTES - SEAL_TAG_BYTES);
	uint8_t nonce[NONCE_BYTES];
	Aes aes;
	bool done;

	make_nonce(nonce, seq);
	if (!CONFIG(CLUSTER_AES_GCM))
		return wc_ChaCha20Poly1305_Decrypt(
			       key->bytes, nonce, header, SEAL_HEADER_BYTES, sealed, size, sealed + size, text) == 0;
	done = open_aes(&aes, key) && wc_AesGcmDecrypt(&aes, text, sealed, size, nonce, NONCE_BYTES, sealed + size,
					      SEAL_TAG_BYTES, header, SEAL_HEADER_BYTES) == 0;
	close_aes(&aes);
	return done;
}
