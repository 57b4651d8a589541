/* A workspace's own credential at a provider, as a plain struct. */
#ifndef ROUTE_TYPES_CONNECTION_H
#define ROUTE_TYPES_CONNECTION_H

struct connection_settings {
	char *name, *workspace, *provider, *api_key;
	char *access_key_id, *secret_access_key, *session_token, *region; /* bedrock */
	char *api_version;                                                /* azure; NULL: the provider's */
	char *sealed; /* the encrypted secrets, as stored: see route/control/tenancy/connection.h */
	bool disabled;
	char id[5 + 26 + 1]; /* conn_ + ULID */
};

#endif
