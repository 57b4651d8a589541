tollgate-y += channel.o environment_proxy.o http_get.o
tollgate-$(CONFIG_TLS) += http_tls.o
loadgen-$(CONFIG_TLS) += http_tls.o
test-y += http_get_test
http_get_test-y := http_get.o $(if $(CONFIG_TLS),http_tls.o)
