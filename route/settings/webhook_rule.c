#include "route/settings/webhook_rule.h"

#include "core/resolve.h"
#include "route/settings/networks.h"
#include "route/settings/text.h"

#include <netdb.h>

enum { NAT64_IPV4_AT = 12 };

/*
 * What IANA's special-purpose registries (RFC 6890) list as not globally reachable, multicast, the tunnels Teredo and
 * 6to4, and Azure's platform address. IPv6 outside 2000::/3 is not public at all.
 */
static const char *const private_networks[] = {"0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8",
	"168.63.129.16", "169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24",
	"192.168.0.0/16", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3", "2001::/23",
	"2001:db8::/32", "2002::/16", "3fff::/20"};

static bool is_in(const struct sockaddr_storage *address, const char *network)
{
	char *list[] = {(char *)network};

	return networks_contain(&(struct strings){.count = 1, .list = list}, address);
}

/* NAT64 (RFC 6052) leads to the IPv4 address in the last four bytes. */
static struct sockaddr_storage destination_of(const struct sockaddr_storage *address)
{
	struct sockaddr_storage ipv4 = {.ss_family = AF_INET};

	if (!is_in(address, "64:ff9b::/96"))
		return *address;
	memcpy(&((struct sockaddr_in *)&ipv4)->sin_addr,
		((const struct sockaddr_in6 *)address)->sin6_addr.s6_addr + NAT64_IPV4_AT, sizeof(struct in_addr));
	return ipv4;
}

bool webhook_may_reach(const struct strings *allow, const struct sockaddr_storage *address)
{
	const struct sockaddr_storage ip = destination_of(address);

	if (networks_contain(allow, &ip))
		return true;
	for (size_t i = 0; i < countof(private_networks); i++)
		if (is_in(&ip, private_networks[i]))
			return false;
	return is_in(&ip, "0.0.0.0/0") || is_in(&ip, "2000::/3");
}

bool webhook_url_is_allowed(const struct strings *allow, const char *url)
{
	struct sockaddr_storage address;
	struct url_parts parts;

	if (url && url_split(slice_of_string(url), &parts) && resolve_literal(parts.host, parts.port, &address))
		return webhook_may_reach(allow, &address);
	return true;
}

void webhook_keep_allowed(const struct strings *allow, struct resolve_query *query)
{
	unsigned count = query->result == 0 ? query->count : 0;

	query->count = 0;
	for (unsigned i = 0; i < count; i++)
		if (webhook_may_reach(allow, &query->addresses[i]))
			query->addresses[query->count++] = query->addresses[i];
}

bool webhook_choose_tunnel(const struct resolve_query *query, char address[static INET6_ADDRSTRLEN])
{
	const struct sockaddr_storage *best = NULL;

	for (const struct sockaddr_storage *next = query->addresses; next < query->addresses + query->count; next++)
		if (!address_is_loopback(next) && (!best || (best->ss_family != AF_INET && next->ss_family == AF_INET)))
			best = next;
	return best && getnameinfo((const struct sockaddr *)best, sizeof(*best), address, INET6_ADDRSTRLEN, NULL, 0,
			       NI_NUMERICHOST) == 0;
}
