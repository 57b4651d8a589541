obj-y += admission.o demands.o events.o findings.o guard.o hook_texts.o personal.o placeholders.o thoughts.o walk.o
test-$(CONFIG_HYPERSCAN) += guardrails_test
obj-y += seal.o
test-y += demands_test
