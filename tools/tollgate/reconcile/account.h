/* The provider account that is reconciled: what the gateway knows of the provider, and the key to its reports. */
#ifndef TOOLS_TOLLGATE_RECONCILE_ACCOUNT_H
#define TOOLS_TOLLGATE_RECONCILE_ACCOUNT_H

#include "core/config_memory.h"
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/reconcile/bill_layout.h"
#include "tools/tollgate/reconcile/report_forms.h"

struct reconcile_account {
	const char *provider;           /* its name at the gateway */
	const char *credential;         /* NULL: all of the provider's */
	const char *usual_zone;         /* of its bills' days; NULL: UTC */
	const struct bill_layout *bill; /* NULL: the provider's reports are read, with the members below */
	const char *part;               /* the provider's project or workspace; NULL: the whole organisation */
	const struct report_form *form;
	const char *base_url;
	const struct http_proxy *proxy; /* may be NULL */
	struct slice key;               /* in the environment */

	struct served_model {
		struct slice id, upstream;
		struct slice credential; /* NULL data: any */
	} *models;
	size_t model_count;
	struct config_memory memory;
};

/* Returns a cli_status, after a line on stderr unless it is CLI_DONE. The caller finishes `memory` in any case. */
int account_open(struct reconcile_account *account, struct client *client, const struct arguments *arguments,
	const struct bill_layout *bill);

/* The provider's name for the model of a receipt that lacks it. It may lie in `id`. */
struct slice account_upstream_model(const struct reconcile_account *account, struct slice id, struct slice credential);

#endif
