obj-$(CONFIG_HTTP_GATEWAY) += body.o headers.o match.o metrics.o response.o steps.o attempts.o
