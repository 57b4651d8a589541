obj-$(CONFIG_MCP_GATEWAY) += steps.o read.o methods.o session.o target.o forward.o reply.o guard.o
obj-$(CONFIG_MCP_GATEWAY) += input.o input_legacy.o input_state.o deliver.o envelope.o post.o seal.o own_session.o
