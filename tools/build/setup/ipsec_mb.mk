# Assembles the AES-GCM of intel-ipsec-mb. It runs in DEPS/intel-ipsec-mb-VERSION and shares the jobs of the main make.

sources := avx512_t2/aes256_gcm_api_vaes_avx512 avx512_t2/aes128_gcm_api_vaes_avx512 avx512_t2/ghash_api_vaes_avx512 \
	avx512_t2/aes256_gcm_sgl_api_vaes_avx512 avx512_t2/aes128_gcm_sgl_api_vaes_avx512 \
	avx2_t2/aes_gcm_vaes_avx2 avx2_t2/aes128_gcm_vaes_avx2 avx2_t2/aes256_gcm_vaes_avx2 avx2_t2/ghash_vaes_avx2 \
	avx2_t1/aes_gcm_by8_avx2 avx2_t1/aes128_gcm_by8_avx2 avx2_t1/aes256_gcm_by8_avx2 avx2_t1/ghash_by8_avx2 \
	x86_64/aes_keyexp_128 x86_64/aes_keyexp_256
# SAFE_DATA clears keys from registers and the stack. SAFE_PARAM is left out: with it, each call writes to one global.
# -O0 saves half of the assembler's time, which it would spend on making the code a hundredth shorter.
flags := -O0 -felf64 -DLINUX -D__linux__ -DSAFE_DATA -Itrimmed/ -Isrc/
# tls/gcm.c calls none of these routines, and they would take nearly half of the assembler's time.
unused := var_iv|dec,_update_|dec,_finalize_|GMAC
interfaces := $(patsubst %,trimmed/include/gcm_%.inc,api_vaes_avx512 sgl_api_vaes_avx512 api_vaes_avx2 api_avx2_avx512)

lib/libgcm.a: $(sources:%=src/%.o)
	mkdir -p lib
	$(CROSS_COMPILE)ar rcs $@ $^

$(interfaces): trimmed/%: src/%
	mkdir -p $(@D)
	awk '/^(MKGLOBAL|mksection)/ { skips = /$(unused)/ } !skips' $< >$@

# Unstripped, a profile would name the labels within a routine.
%.o: %.asm $(interfaces)
	nasm $(flags) -o $@ $<
	$(CROSS_COMPILE)strip --discard-all $@

.DELETE_ON_ERROR:
