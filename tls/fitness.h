/*
 * Whether one certificate is fit for its place in a chain. The rules are those of OpenSSL at security level 2, and each
 * function returns 0 or one of wolfSSL's errors. Pure.
 */
#ifndef TLS_FITNESS_H
#define TLS_FITNESS_H

struct DecodedCert;

enum tls_purpose { TLS_FOR_SERVER, TLS_FOR_CLIENT }; /* what the peer is */

int tls_fitness_of_peer(const struct DecodedCert *cert, enum tls_purpose purpose);

/* `below_count`: the intermediates between it and the peer, without those that their own subject issued. */
int tls_fitness_of_issuer(const struct DecodedCert *cert, enum tls_purpose purpose, unsigned below_count);

/* Of the signature on it. That on a trusted certificate proves nothing, so it need not be asked about. */
int tls_fitness_of_signature(const struct DecodedCert *cert);

#endif
