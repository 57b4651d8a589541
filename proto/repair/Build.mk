obj-y += call_pieces.o judge.o passing.o surrogates.o usage_report.o
test-$(CONFIG_ANTHROPIC) += usage_report_test
