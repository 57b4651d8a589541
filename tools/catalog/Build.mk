tollgate-y += cli_catalog.o provider_lists.o
