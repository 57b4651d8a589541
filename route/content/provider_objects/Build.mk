obj-y += answer.o provider_object.o query.o
