obj-y += replay_inputs.o
test-y += replay_inputs_test
