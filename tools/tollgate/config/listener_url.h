/* The URLs at which this host reaches a gateway's listeners. */
#ifndef TOOLS_TOLLGATE_CONFIG_LISTENER_URL_H
#define TOOLS_TOLLGATE_CONFIG_LISTENER_URL_H

#include "route/settings/settings.h"

enum { LISTENER_URL_BYTES = 80 };

/* A listener on all addresses is given as loopback. Returns `url`. */
const char *listener_url(const struct listener_settings *listener, char url[static LISTENER_URL_BYTES]);

/* Of those that serve the admin API, one without TLS if there is any: a certificate seldom names an address. */
const struct listener_settings *admin_listener(const struct settings *settings);

#endif
