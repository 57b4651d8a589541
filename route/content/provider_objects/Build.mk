obj-y += provider_object.o
