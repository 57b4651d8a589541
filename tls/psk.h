/*
 * TLS 1.3 between peers that share a key and have no certificates: an external PSK with an ephemeral key exchange
 * (psk_dhe_ke, RFC 8446 section 4.2.9).
 */
#ifndef TLS_PSK_H
#define TLS_PSK_H

struct tls_client;
struct tls_server;

enum { TLS_PSK_BYTES = 32, TLS_PSK_IDENTITY_BYTES = 16, TLS_PSK_KEYS_MAX = 4 };

/* A client uses the first key, and a server accepts each. The thread that runs the connections may change them. */
struct tls_psk_keys {
	struct tls_psk {
		char identity[TLS_PSK_IDENTITY_BYTES]; /* with a NUL; it travels in the clear */
		unsigned char key[TLS_PSK_BYTES];
	} keys[TLS_PSK_KEYS_MAX];
	unsigned count;
};

/* `keys` must outlive all connections. These return NULL if out of memory. This client's targets have an empty host. */
struct tls_server *tls_psk_server(struct tls_psk_keys *keys);
struct tls_client *tls_psk_client(struct tls_psk_keys *keys);

#endif
