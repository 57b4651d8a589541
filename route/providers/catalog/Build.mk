obj-y += model_catalog.o model_names.o price_update.o built_in.o
test-y += model_names_test

# An earlier file wins.
catalog_data := $(addprefix route/providers/catalog/data/,by_hand.yaml prices.yaml gaps.yaml facts.yaml)

$B/route/providers/catalog/built_in.o: $(catalog_data) route/providers/catalog/embed.awk route/providers/catalog/model_catalog.h $B/flags | $(auto_conf)
	$(call say,CC,$@) mkdir -p $(@D)
	$(Q)awk -f route/providers/catalog/embed.awk $(catalog_data) > $(@:.o=.c)
	$(Q)$(CC) $(c_flags) -c $(@:.o=.c) -o $@
