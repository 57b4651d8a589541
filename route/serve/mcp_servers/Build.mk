obj-y += connect.o personal.o personal_token.o
obj-y += notification.o exchange.o feed.o fetch.o handshake.o list.o lists.o registry.o server.o sessions.o stream.o
obj-y += stream_review.o subscribe.o subscribers.o transfer.o channel.o view.o watch.o
test-y += list_test
obj-$(CONFIG_MCP_GATEWAY) += greeting.o links.o
