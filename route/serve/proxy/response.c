/*
 * An upstream's response on its way to the client. Its end waits for the receipt: the last piece of a body whose length
 * is known, or else the last chunk. A head with a length waits for its body, so a short response leaves in one send.
 */
#include "route/serve/proxy/internal.h"

#include "route/serve/call/revocation.h"

#include <assert.h>

void proxy_charge(struct proxy_call *call)
{
	if (call->response.status < 400)
		call_charge_once(&call->base, call->price);
}

static void send_head(struct proxy_call *call)
{
	struct request *request = call->base.request;

	if (request->head_sent)
		return;
	proxy_charge(call);
	if (call->response.sized)
		request_send_sized_head(request, &call->base.response, call->response.length);
	else
		request_send_head(request, &call->base.response);
}

static bool upgrade(struct proxy_call *call)
{
	struct request *request = call->base.request;

	if (!websocket_is_named(&call->attempt.upstream.head)) {
		call->base.error = api_error_of(502, SLICE("upstream_error"),
			SLICE("The upstream switched to another protocol than WebSocket."), SLICE_NONE);
		return false;
	}
	proxy_charge(call);
	call->response.sized = false;
	call->body.upload.left = UINT64_MAX;
	call->attempt.upstream.http.upload = &call->body.upload;
	call->base.receipt.stream = request->head_sent = true;
	http_upgrade(request->http, text_slice(&call->base.response.headers));
	revocation_watch_endless(&call->base);
	return true;
}

bool proxy_response_begin(struct proxy_call *call)
{
	const struct http_head *head = &call->attempt.upstream.head;
	bool has_body = !call->attempt.upstream.http.head_request && head->status != 204 && head->status != 304;
	struct header_set hop_headers;

	assert(!call->response.status && !call->base.request->head_sent);
	call->response = (struct proxy_response){head->status, head->has_length, head->content_length, 0};
	if (!proxy_find_hop_headers(head, &hop_headers)) {
		call->base.error = api_error_of(502, SLICE("upstream_error"),
			SLICE("The upstream's Connection header names too many headers."), SLICE_NONE);
		return false;
	}
	call->base.response.headers = proxy_write_response_headers(call, &hop_headers);
	if (call->base.response.headers.full)
		return api_error_refuse_memory(&call->base.error);
	call->base.request->status = head->status;
	call->base.request->held.is_paid = head->status / 100 == 2; /* a slow client pauses the upstream */
	if (head->status == 101)
		return upgrade(call);
	if (has_body && !head->has_length) {
		call->base.receipt.stream = http_has_media_type(head, SLICE("text/event-stream"));
		send_head(call);
		revocation_watch_endless(&call->base);
	}
	return true;
}

void proxy_response_data(struct proxy_call *call, struct slice data)
{
	struct proxy_response *response = &call->response;
	struct request *request = call->base.request;

	assert(response->status);
	response->received_bytes += data.size;
	if (response->sized && response->received_bytes == response->length) {
		call->base.last_bytes = arena_copy(&request->arena, data);
		if (call->base.last_bytes.data)
			return;
		call_refuse_memory(&call->base);
		proxy_stop(call);
		return;
	}
	send_head(call);
	if (!request_write(request, data))
		upstream_pause(&call->attempt.upstream, true);
}

void proxy_response_drained(struct request *request)
{
	struct proxy_call *call = request_handler(request, HANDLER_PROXY_CALL);

	upstream_pause(&call->attempt.upstream, false);
}

enum call_step proxy_settle(struct call *base)
{
	assert(proxy_call_of(base)->response.status);
	proxy_charge(proxy_call_of(base));
	base->outcome = OUTCOME_SERVED;
	return CALL_NEXT;
}

enum call_step proxy_answer(struct call *base)
{
	if (base->outcome != OUTCOME_SERVED || base->receipt_lost)
		return step_answer(base);
	send_head(proxy_call_of(base));
	request_write(base->request, base->last_bytes);
	request_end(base->request);
	return CALL_NEXT;
}
