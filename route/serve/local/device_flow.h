/*
 * An agent's sign-in by OAuth's device flow (RFC 8628), whose access token is a personal key. device_flow.c has the
 * routes that the agent calls, and holder_devices.c those with which the person confirms its code.
 */
#ifndef ROUTE_SERVE_LOCAL_DEVICE_FLOW_H
#define ROUTE_SERVE_LOCAL_DEVICE_FLOW_H

#include "route/serve/local/pages.h"

extern const struct route page_device_flow_routes[], page_holder_devices_routes[];

/* The flow is on wherever a rule allows personal keys. False: it is off, and the request was refused. */
bool device_flow_admit(struct request *request);

void device_flow_print_user_code(const char *letters, struct text *text); /* as BCDF-GHJK */

#endif
