/*
 * The gateway of the current folder: the one that `tollgate run` would be here. It is found by its control socket, so
 * its address and its master key come from the running process together, and no file can redirect the key.
 */
#ifndef TOOLS_TOLLGATE_CLI_LOCAL_GATEWAY_H
#define TOOLS_TOLLGATE_CLI_LOCAL_GATEWAY_H

#include <limits.h>

#define CONFIGURATION_HERE "tollgate.yaml"
#define CONFIGURATION_OF_HOST "/etc/tollgate/tollgate.yaml"
#define LOCAL_DATA_DIR "./tollgate-data" /* of a gateway without a file of ours */

struct local_gateway {
	char url[80], master_key[256 + 1];
	char server_name[264]; /* of its certificate; empty: the URL's address */
	bool is_trusted;       /* it runs as this user or as root, so it may be sent other keys too */
};

/* False: none runs, or it does not answer in time. Prints nothing. */
bool local_gateway_find(struct local_gateway *gateway, unsigned timeout_s);

/* The data directory of that gateway, or else the one that a start here would use again. False: there is none. */
bool local_data_dir(char data_dir[static PATH_MAX]);

/*
 * Reads this one field: the file's other variables may be set in the gateway's terminal alone, and the key of its
 * encrypted secrets may be lost with the directory. False: the file does not tell. Prints nothing.
 */
bool data_dir_of_file(const char *path, char data_dir[static PATH_MAX]);

#endif
