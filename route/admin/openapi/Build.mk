obj-y += document.o notation.o tables.o page.o data.o

openapi_data := $(addprefix route/admin/openapi/data/,clients.yaml receipts.yaml tenants.yaml routing.yaml operations.yaml common.yaml)

# The assembler includes the text. The error codes come from the manual's table, which a test holds against the source.
$B/route/admin/openapi/data.yaml: $(openapi_data) route/admin/openapi/error_codes.awk docs/reference/api.md
	$(call say,GEN,$@) mkdir -p $(@D)
	$(Q)cat $(openapi_data) >$@ && awk -f route/admin/openapi/error_codes.awk docs/reference/api.md >>$@
$B/route/admin/openapi/data.o: $B/route/admin/openapi/data.yaml
$B/route/admin/openapi/data.o: own_flags = -fno-lto -DOPENAPI_DATA='"$B/route/admin/openapi/data.yaml"'
