# Only the program links the dashboard's files, so nothing else waits for Node.js.
tollgate-$(CONFIG_DASHBOARD) += files.o

dashboard_sources := $(wildcard $(addprefix tools/dashboard/,*.mjs *.json src src/* src/*/*))

# With DASHBOARD_OPTIONAL=y, as in `make run`, a failure of npm leaves the files out. The source is then dated before its
# prerequisites, so that the next make tries again.
without_dashboard = echo 'going on without the dashboard, because npm has failed; the next make run tries again' >&2 && \
	: >$@ && touch -d 2000-01-01 $@

$B/tools/dashboard/files.c: $(dashboard_sources) | $B/packages
	$(call say,VITE,$@) mkdir -p $(@D)
	$(Q)if tools/build/setup/node_modules dashboard; then node tools/dashboard/build.mjs $@; \
		else $(if $(filter y,$(DASHBOARD_OPTIONAL)),$(without_dashboard),false); fi

$B/tools/dashboard/files.o: $B/tools/dashboard/files.c route/serve/local/dashboard.h core/slice.h $B/flags | $(auto_conf)
	$(call say,CC,$@)
	$(Q)$(CC) $(c_flags) -c $< -o $@
