obj-y += authenticate.o parameters.o request.o respond.o route.o
test-y += parameters_test
