/* Who a request comes from: see client_address.h. */
#include "route/control/access/client_address.h"

#include "store/receipt.h"

#include "core/resolve.h"

#include <arpa/inet.h>
#include <netinet/in.h>

/* Some proxies add the port: "192.0.2.1:5000", "[2001:db8::1]:5000". An IPv6 address without brackets has none. */
static struct slice without_port(struct slice s)
{
	const char *last = s.size ? memrchr(s.data, ':', s.size) : NULL;
	size_t host_bytes = last ? (size_t)(last - s.data) : 0;
	uint64_t port;

	if (!last || !slice_decimal(slice_after(s, host_bytes + 1), 5, &port))
		return s;
	if (s.data[0] == '[' ? host_bytes && last[-1] == ']' : memchr(s.data, ':', s.size) == last)
		s.size = host_bytes;
	return s;
}

/* Takes the last of a comma-separated list off its end. */
static struct slice take_last(struct slice *list)
{
	const char *comma = list->size ? memrchr(list->data, ',', list->size) : NULL;
	struct slice last = *list;

	list->size = comma ? (size_t)(comma - list->data) : 0;
	return slice_trim(comma ? slice_after(last, list->size + 1) : last);
}

/* False when the walk ends: who speaks is not trusted, or names nobody. */
static bool step(const struct strings *proxies, struct slice named, struct sockaddr_storage *client)
{
	struct sockaddr_storage address;

	if (!address_allowed(proxies, client) || !resolve_literal(without_port(named), 0, &address))
		return false;
	*client = address;
	return true;
}

void client_address(const struct strings *proxies, const struct http_head *head, const struct sockaddr_storage *peer,
	struct sockaddr_storage *client)
{
	*client = *peer;
	if (!proxies->count) /* an empty list would mean everybody */
		return;
	for (unsigned i = head->header_count; i-- > 0;) {
		struct slice list = head->headers[i].value;

		if (!slice_equal_nocase(head->headers[i].name, SLICE("x-forwarded-for")))
			continue;
		while (list.size)
			if (!step(proxies, take_last(&list), client))
				return;
	}
}

struct slice client_address_bytes(const struct sockaddr_storage *address)
{
	if (address->ss_family == AF_INET)
		return slice_of(&((const struct sockaddr_in *)address)->sin_addr, sizeof(struct in_addr));
	if (address->ss_family == AF_INET6)
		return slice_of(&((const struct sockaddr_in6 *)address)->sin6_addr, sizeof(struct in6_addr));
	return SLICE_NONE;
}

void client_address_print(const struct sockaddr_storage *address, struct text *text)
{
	receipt_print_address(client_address_bytes(address), text);
}
