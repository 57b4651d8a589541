# Credentials that renew themselves: the sources of tokens, and where calls find them.
obj-y += token_exchange.o host.o inputs.o request.o response.o settings.o slot.o report.o
obj-y += oauth2.o aws.o aws_services.o azure.o google.o
identity-tls-$(CONFIG_TLS) := rs256.o
obj-y += $(identity-tls-y)
test-y += token_exchange_test slot_test
