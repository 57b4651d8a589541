obj-$(CONFIG_MCP_GATEWAY) += table.o peers.o job.o discovery.o grant.o scope.o
