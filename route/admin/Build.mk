obj-y += admin.o admin_alerts.o admin_audit.o admin_balance.o admin_cache.o admin_connections.o admin_content.o admin_deployments.o admin_receipts.o
obj-y += admin_reload.o admin_routing.o admin_spend.o admin_status.o admin_tenants.o
