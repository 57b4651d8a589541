/* What the commands of its folder ask a gateway about itself. Only root and its own user get this far. */
#include "core/text.h"
#include "route/gateway/node.h"
#include "tools/tollgate/config/listener_url.h"
#include "tools/tollgate/daemon/control.h"

enum { ACCESS_BYTES = 512 };

void describe_access(struct control *control, struct control_request *request)
{
	const struct settings *settings = node_settings(control->node);
	char memory[ACCESS_BYTES], url[LISTENER_URL_BYTES];
	struct text answer = text_over(memory, sizeof(memory));

	text_string(&answer, listener_url(admin_listener(settings), url));
	text_char(&answer, '\0');
	text_string(&answer, settings->admin.master_key);
	channel_send(request->channel, MESSAGE_OK, text_slice(&answer), -1);
	explicit_bzero(memory, sizeof(memory));
}
