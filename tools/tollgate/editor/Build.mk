# /admin/config, /admin/catalog and /admin/setup, on the control thread.
tollgate-y += editor.o edit.o config_file.o diff.o history.o prices.o secrets.o setup.o
test-y += secrets_test
secrets_test-y := secrets.o
