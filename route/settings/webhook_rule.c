/* See webhook_rule.h. Addresses are compared as IPv6, with IPv4 mapped into ::ffff:0:0/96. */
#include "route/settings/webhook_rule.h"

#include "core/resolve.h"
#include "route/settings/settings_text.h"

#include <netinet/in.h>
#include <stdlib.h>

enum { IPV4_AT = 12, IPV4_BYTES = 4 };

/*
 * What IANA's special-purpose registries (RFC 6890) list as not globally reachable, multicast, the tunnels Teredo and
 * 6to4, and Azure's platform address. IPv6 outside 2000::/3 is not public at all.
 */
static const char *const private_networks[] = {"0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8",
	"168.63.129.16", "169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24",
	"192.168.0.0/16", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3", "2001::/23",
	"2001:db8::/32", "2002::/16", "3fff::/20"};

static struct in6_addr map_ipv4(const void *bytes)
{
	struct in6_addr ip = {.s6_addr = {[10] = 0xff, [11] = 0xff}};

	memcpy(ip.s6_addr + IPV4_AT, bytes, IPV4_BYTES);
	return ip;
}

static struct in6_addr ip_of(const struct sockaddr_storage *address)
{
	if (address->ss_family == AF_INET)
		return map_ipv4(&((const struct sockaddr_in *)address)->sin_addr);
	return ((const struct sockaddr_in6 *)address)->sin6_addr;
}

/* `network` has passed check_network(). */
static bool is_in(struct in6_addr ip, const char *network)
{
	size_t size = strcspn(network, "/"), bits = 128;
	struct sockaddr_storage address;
	struct in6_addr base;

	if (!resolve_literal(slice_of(network, size), 0, &address))
		return false;
	base = ip_of(&address);
	if (IN6_IS_ADDR_V4MAPPED(&base) != IN6_IS_ADDR_V4MAPPED(&ip))
		return false;
	if (network[size])
		bits = strtoul(network + size + 1, NULL, 10) + (address.ss_family == AF_INET ? 8 * IPV4_AT : 0);
	return memcmp(&ip, &base, bits / 8) == 0 &&
	       (bits % 8 == 0 || (ip.s6_addr[bits / 8] ^ base.s6_addr[bits / 8]) >> (8 - bits % 8) == 0);
}

bool address_is_loopback(const struct sockaddr_storage *address)
{
	return is_in(ip_of(address), "127.0.0.0/8") || is_in(ip_of(address), "::1");
}

bool webhook_may_reach(const struct strings *allow, const struct sockaddr_storage *address)
{
	struct in6_addr ip = ip_of(address);

	if (is_in(ip, "64:ff9b::/96")) /* NAT64 (RFC 6052) leads to the IPv4 address at its end */
		ip = map_ipv4(ip.s6_addr + IPV4_AT);
	for (unsigned i = 0; i < allow->count; i++)
		if (is_in(ip, allow->list[i]))
			return true;
	for (size_t i = 0; i < sizeof(private_networks) / sizeof(private_networks[0]); i++)
		if (is_in(ip, private_networks[i]))
			return false;
	return IN6_IS_ADDR_V4MAPPED(&ip) || is_in(ip, "2000::/3");
}

bool webhook_url_is_allowed(const struct strings *allow, const char *url)
{
	struct sockaddr_storage address;
	struct url_parts parts;

	if (url && url_split(slice_of_string(url), &parts) && resolve_literal(parts.host, parts.port, &address))
		return webhook_may_reach(allow, &address);
	return true;
}
