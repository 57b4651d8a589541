tollgate-y += channel.o environment_proxy.o http_get.o
test-y += http_get_test
http_get_test-y := http_get.o
