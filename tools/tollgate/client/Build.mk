tollgate-y += channel.o http_answer.o http_get.o
tollgate-$(CONFIG_TLS) += http_tls.o
loadgen-$(CONFIG_TLS) += http_tls.o
test-y += http_answer_test
http_answer_test-y := http_answer.o
