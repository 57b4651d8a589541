obj-y += authenticate.o identify.o offload.o parameters.o request.o respond.o route.o unpriced.o
obj-y += body_watch.o challenge.o disabled_admin.o held.o own_credential.o postpone.o redeem.o room.o
request-tls-$(CONFIG_TLS) := token.o
obj-y += $(request-tls-y)
test-y += parameters_test route_test
obj-y += personal_key.o
