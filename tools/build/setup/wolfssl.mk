# Compiles the parts of wolfSSL that wolfssl_options.h turns on. It runs in DEPS/wolfssl-VERSION and shares the jobs of the
# main make.

include $(dir $(lastword $(MAKEFILE_LIST)))compilers.mk

protocol := ssl internal tls13 tls keys wolfio
algorithms := asn sp_int ecc aes rsa dh curve25519 ed25519 ge_operations chacha poly1305 md5 sha sha256 sha512 sha3 siphash \
	chacha20_poly1305 hash hmac kdf pwdbased random signature wc_encrypt coding cpuid error logging memory wc_port wolfmath

ifneq ($(x86_64),)
algorithms += sp_x86_64 $(addsuffix _asm,sp_x86_64 aes aes_gcm chacha poly1305 fe_x25519 sha256 sha512 sha3)
processor := -maes
else
algorithms += sp_arm64 fe_operations $(addprefix port/arm/armv8-,aes chacha poly1305 sha256 sha512 sha512-asm curve25519)
# Its inline assembly takes only the plain addresses that gcc chooses under -mstrict-align.
processor := -march=armv8-a+crypto -mstrict-align
endif

# What wolfSSL's configure script finds on Linux.
system := $(patsubst %,-DHAVE_%,ATEXIT ERRNO_H GETADDRINFO GMTIME_R LIMITS_H NETDB_H PTHREAD STRINGS_H SYS_IOCTL_H SYS_TIME_H \
	SYS_UN_H UINTPTR_T VISIBILITY) -DSIZEOF_LONG=8 -DSIZEOF_LONG_LONG=8 -DSIZEOF_TIME_T=8
# With TIME_OVERRIDES, wolfSSL calls GetFormattedTime() without declaring it. tls/wolfssl_time.c defines it.
flags := -std=gnu17 -O2 -pthread $(processor) -fwrapv -fvisibility=hidden -Wno-implicit-function-declaration \
	-Iinclude -I. -include wolfssl/options.h -DBUILDING_WOLFSSL -DNDEBUG $(system)

lib/libwolfssl.a: $(protocol:%=src/%.o) $(algorithms:%=wolfcrypt/src/%.o)
	mkdir -p lib
	$(CROSS_COMPILE)ar rcs $@ $^

# This is the longest source by far. It only sets connections up, and passes their records on to the others.
src/ssl.o: flags += -O1
# Hyperscan has a global of the same name, and the static program links both.
wolfcrypt/src/sha3.o: flags += -Dcpuid_flags=sha3_cpuid_flags

%.o: %.c
	$(library_cc) $(flags) -c $< -o $@

%.o: %.S
	$(library_cc) $(flags) -c $< -o $@

.DELETE_ON_ERROR:
