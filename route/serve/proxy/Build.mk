obj-$(CONFIG_HTTP_GATEWAY) += body.o headers.o key.o match.o metrics.o response.o steps.o attempts.o
