obj-y += answer.o messages.o titan.o write.o event_stream.o sigv4.o
obj-y += invoke_betas.o invoke_body.o invoke_choice.o
test-y += sigv4_test event_stream_test
