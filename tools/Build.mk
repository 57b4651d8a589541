# The tollgate program: its objects beside main. The library of the floors below is linked to it.
tollgate-y += main.o cli_features.o library_versions.o
tollgate-y += http_get.o http_answer.o
tollgate-$(CONFIG_TLS) += http_tls.o
loadgen-$(CONFIG_TLS) += http_tls.o
tollgate-y += run.o run_config.o run_watch.o run_seccomp.o data_dir.o data_dir_option.o
test-y += http_answer_test
http_answer_test-y := http_answer.o
test-y += run_seccomp_test
run_seccomp_test-y := run_seccomp.o
