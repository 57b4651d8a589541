tollgate-y += commands.o completion.o help.o manpage.o
tollgate-y += catalog.o catalog_update.o check.o cluster.o explain.o keys.o receipts.o runs.o spend.o spend_list.o spend_span.o status.o what_if.o
tollgate-y += budgets.o deployments.o key_usage.o models.o people.o reload.o statement.o teams.o tenant_body.o tokens.o
tollgate-y += audit.o offboard.o person_budget.o
tollgate-y += export.o features.o health.o library_versions.o version.o

# An unpacked archive has no commit, even inside another project's checkout. The stamp's name changes with the commit.
commit := $(if $(wildcard .git),$(shell git rev-parse --verify --quiet --short=8 HEAD 2>/dev/null))
commit_stamp := $B/tools/tollgate/commands/commit-
$(commit_stamp)$(commit):
	$(Q)mkdir -p $(@D) && rm -f $(commit_stamp)* && touch $@
$B/tools/tollgate/commands/version.o: $(commit_stamp)$(commit)
$B/tools/tollgate/commands/version.o: own_flags = $(commit:%=-DCOMMIT_SUFFIX='"+g%"')
