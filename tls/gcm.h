/*
 * AES-GCM from Intel's IPsec library, which wolfSSL calls in place of its own (gcm-engine.patch). It encrypts a
 * record's content from where it lies, and with VAES it works on several blocks at once. It needs AVX2, and only a
 * build for x86-64 with CONFIG_IPSEC_MB has it.
 */
#ifndef TLS_GCM_H
#define TLS_GCM_H

/* The library has routines for AES-NI, for VAES with AVX2, and for VAES with AVX-512. */
enum tls_gcm_width { TLS_GCM_ONE_BLOCK, TLS_GCM_TWO_BLOCKS, TLS_GCM_FOUR_BLOCKS, TLS_GCM_WIDEST = TLS_GCM_FOUR_BLOCKS };

/*
 * Keys that are set from now on use the library's widest routines that the processor has, up to `width_max`. False:
 * this build or processor cannot, and nothing changes.
 */
#if defined(CONFIG_IPSEC_MB) && defined(__x86_64__)
bool tls_gcm_set_up(enum tls_gcm_width width_max);
#else
static inline bool tls_gcm_set_up(enum tls_gcm_width)
{
	return false;
}
#endif

#endif
