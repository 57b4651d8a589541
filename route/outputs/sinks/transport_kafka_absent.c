/* For programs without librdkafka. Debian's build of it cannot be linked statically, because of Kerberos. */
#include "route/outputs/sinks/transport.h"

#include <stdio.h>

struct transport *transport_kafka_make(
	const struct sink_settings *, enum sink_feed, struct sink_home *, char *why, size_t why_bytes)
{
	snprintf(why, why_bytes, "Kafka is not in the static program: use the Debian package or a build from source");
	return NULL;
}
