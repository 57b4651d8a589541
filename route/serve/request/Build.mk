obj-y += authenticate.o identify.o offload.o parameters.o request.o respond.o route.o unpriced.o
test-y += parameters_test route_test
