# Callers' tokens: reading them, their issuers' keys, and whom they stand for.
obj-y += issuer.o jwt.o key_claims.o person.o
oidc-tls-$(CONFIG_TLS) := discovery.o key_set.o
obj-y += $(oidc-tls-y)
