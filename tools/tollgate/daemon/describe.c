/* What the commands of its folder ask a gateway about itself. Only root and its own user get this far. */
#include "core/kconfig.h"
#include "core/text.h"
#include "route/control/snapshot/snapshot.h"
#include "route/control/snapshot/tls.h"
#include "route/gateway/node.h"
#include "tls/server.h"
#include "tools/tollgate/config/served_file.h"
#include "tools/tollgate/daemon/control.h"

#include <stdlib.h>

enum { ACCESS_BYTES = 1024 };

/* The commands call an address, which an ordinary certificate does not name. */
static void add_certificate_name(const struct node *node, struct text *answer)
{
	struct snapshot *snapshot = node_borrow_config(node);
	const struct settings *settings = snapshot->settings;
	const unsigned listener = settings->admin.has_address
					  ? settings->listener_count
					  : (unsigned)(admin_listener(settings) - settings->listeners);
	const struct tls_server *server = CONFIG(TLS) ? snapshot_tls_server(snapshot->tls, listener) : nullptr;
	const char *name = CONFIG(TLS) && server ? tls_server_name(server) : nullptr;

	if (name)
		text_append(answer, slice_of("", 1), *name == '*' ? "tollgate" : "", name + (*name == '*'));
	snapshot_give(&snapshot);
}

void describe_access(struct control *control, struct control_request *request)
{
	const struct settings *settings = node_settings(control->node);
	char memory[ACCESS_BYTES];
	struct text answer = text_over(memory, sizeof(memory));

	text_string(&answer, control->admin_url);
	text_char(&answer, '\0');
	text_string(&answer, settings->admin.master_key);
	add_certificate_name(control->node, &answer);
	channel_send(request->channel, MESSAGE_OK, text_slice(&answer), -1);
	explicit_bzero(memory, sizeof(memory));
}

void describe_starter(struct control *control, struct control_request *request)
{
	const struct configuration *source = &control->config->source;
	const char *listen = request->message.body.size ? request->message.body.data : NULL;
	struct text yaml = text_over(source->path ? NULL : malloc(STARTER_WHOLE_BYTES), STARTER_WHOLE_BYTES);

	if (source->path)
		channel_send(request->channel, MESSAGE_OK, SLICE_NONE, -1);
	else if (yaml.data && served_file_write(source, listen, request->message.type == MESSAGE_STARTER_SPLIT, &yaml))
		channel_send(request->channel, MESSAGE_OK, text_slice(&yaml), -1);
	else
		channel_refuse(request->channel, "it cannot read its setup again, or encrypt its keys");
	sealed_free(yaml.data, yaml.size);
}
