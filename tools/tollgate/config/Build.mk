tollgate-y += configuration.o data_dir.o data_dir_option.o demo.o init.o list_fetch.o provider_lists.o run_config.o starter.o
