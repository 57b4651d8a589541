#include "tools/tollgate/cli/local_gateway.h"

#include "core/config_tree.h"
#include "route/settings/load.h"
#include "route/settings/tables.h"
#include "tools/tollgate/client/channel.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { TREE_BYTES_MAX = 256 << 20 };

static bool data_dir_in(const struct config_node *root, char data_dir[static PATH_MAX])
{
	const struct config_node *node = config_member(root, "data_dir");
	const char *usual = config_member(root, "model_list") /* LiteLLM's */
				    ? LOCAL_DATA_DIR
				    : schema_find(&settings_schema, SLICE("data_dir"))->fallback;

	if (!root || (node && (node->kind != CONFIG_SCALAR || node->unset)))
		return false;
	return snprintf(data_dir, PATH_MAX, "%s", config_is_null(node) ? usual : node->text.data) < PATH_MAX;
}

bool data_dir_of_file(const char *path, char data_dir[static PATH_MAX])
{
	struct config_source source = {.lookup = config_getenv, .unset_later = true};
	struct config_memory memory;
	struct config_report errors;
	char *data = NULL;
	size_t size = 0;
	bool found;

	if (settings_read_file(path, &data, &size) < 0)
		return false;
	source.yaml = slice_of(data, size);
	config_memory_init(&memory, TREE_BYTES_MAX);
	config_report_init(&errors, &memory);
	found = data_dir_in(config_parse(&source, &memory, &errors), data_dir);
	config_memory_fini(&memory);
	explicit_bzero(data, size);
	free(data);
	return found;
}

/* Returns a channel to the gateway, or -1. A file may have been written since a gateway without one started. */
static int dial(char data_dir[static PATH_MAX], unsigned timeout_s)
{
	bool has_file = access(CONFIGURATION_HERE, F_OK) == 0;
	char why[PATH_MAX];
	int channel = -1;

	if (has_file && data_dir_of_file(CONFIGURATION_HERE, data_dir))
		channel = channel_dial(data_dir, timeout_s, why, sizeof(why));
	if (channel < 0)
		channel = channel_dial(
			memcpy(data_dir, LOCAL_DATA_DIR, sizeof(LOCAL_DATA_DIR)), timeout_s, why, sizeof(why));
	if (channel < 0 && !has_file && access(LOCAL_DATA_DIR, F_OK) < 0 &&
		data_dir_of_file(CONFIGURATION_OF_HOST, data_dir))
		channel = channel_dial(data_dir, timeout_s, why, sizeof(why));
	return channel < 0 ? -1 : channel;
}

static bool read_answer(struct slice body, struct local_gateway *gateway)
{
	const struct slice url = slice_cut(&body, '\0'), key = slice_cut(&body, '\0');

	if (!key.size || url.size >= sizeof(gateway->url) || key.size >= sizeof(gateway->master_key) ||
		body.size >= sizeof(gateway->server_name))
		return false;
	memcpy(gateway->url, url.data, url.size);
	memcpy(gateway->master_key, key.data, key.size);
	if (body.size)
		memcpy(gateway->server_name, body.data, body.size);
	return true;
}

bool local_gateway_find(struct local_gateway *gateway, unsigned timeout_s)
{
	char data_dir[PATH_MAX], why[PATH_MAX];
	int channel = dial(data_dir, timeout_s);
	struct message answer;
	struct ucred peer;
	socklen_t bytes = sizeof(peer);
	bool found;

	*gateway = (struct local_gateway){0};
	if (channel < 0)
		return false;
	gateway->is_trusted = getsockopt(channel, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) == 0 &&
			      (peer.uid == 0 || peer.uid == geteuid());
	channel_send(channel, MESSAGE_ACCESS, SLICE_NONE, -1); /* a failure shows in the receive */
	found = channel_expect(channel, MESSAGE_OK, &answer, why, sizeof(why)) == 0 &&
		read_answer(answer.body, gateway);
	message_fini(&answer);
	close_descriptor(&channel);
	return found;
}

bool local_data_dir(char data_dir[static PATH_MAX])
{
	int channel = dial(data_dir, 1);

	if (channel >= 0) {
		close_descriptor(&channel);
		return true;
	}
	if (access(CONFIGURATION_HERE, F_OK) == 0)
		return data_dir_of_file(CONFIGURATION_HERE, data_dir);
	return access(memcpy(data_dir, LOCAL_DATA_DIR, sizeof(LOCAL_DATA_DIR)), F_OK) == 0;
}
