obj-y += cluster.o config.o connection.o datagrams.o lifecycle.o members.o rpc_client.o rpc_server.o seeds.o status.o
