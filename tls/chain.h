/*
 * Finds the path from a peer's certificate to a trusted issuer, as OpenSSL does, and judges each certificate on it
 * (fitness.h). wolfSSL then verifies that path's signatures, dates and name constraints (trust-path.patch).
 */
#ifndef TLS_CHAIN_H
#define TLS_CHAIN_H

struct WOLFSSL_CTX;

/* Has every chain judged that a peer of this context shows. At set-up. */
void tls_chain_judge_peers(struct WOLFSSL_CTX *ctx);

#endif
