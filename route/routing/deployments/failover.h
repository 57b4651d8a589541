/*
 * The deployments that endpoints' `failover` lists add to those of their models. An entry is PROVIDER/CREDENTIAL, which
 * is asked for the same upstream model, or PROVIDER/CREDENTIAL:UPSTREAM_MODEL.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_FAILOVER_H
#define ROUTE_ROUTING_DEPLOYMENTS_FAILOVER_H

#include "core/config_memory.h"
#include "route/routing/deployments/deployments.h"

struct failover {
	const char *entry;
	const struct model_settings *replaces; /* NULL: `auto` */
	const struct model_settings *model;    /* the model that calls are named, allowed and billed as */
	struct deployment_settings deployment;
	const struct credential_settings *credential;
	const struct deployment_option *option;
	struct config_memory memory; /* holds `model` if that is not a configured one */
};

/* Sets view->failovers from view->settings, all but their options. False: out of memory. */
bool failover_list(struct deployment_view *view);
void failover_free(struct deployment_view *view);

/* Whether the entry names no model, or one that a configured model has at that provider. */
bool failover_is_configured(const struct settings *settings, const char *entry);

/* What `entry` adds to a call of `model`, which is NULL for `auto`. NULL: nothing. */
const struct deployment_option *failover_find(
	const struct deployment_view *view, const char *entry, const struct model_settings *model);

bool failover_names(const char *entry, const struct deployment_option *option);

#endif
