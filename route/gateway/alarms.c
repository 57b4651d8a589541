#include "route/gateway/alarms.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/kconfig.h"
#include "route/cluster/status.h"
#include "route/gateway/gateway.h"
#include "route/outputs/notify/alert.h"
#include "route/outputs/notify/watch.h"
#include "route/outputs/sinks/sinks.h"
#include "route/outputs/telemetry/telemetry.h"
#include "route/settings/sinks.h"

enum { SINK_LAG_MAX_S = 300, CERTIFICATE_LEFT_MIN_S = 14 * 86400, REST_BYTES = 1024 };
enum { ALARM_DISK, ALARM_SINK, ALARM_CERTIFICATE, ALARM_OF_CLUSTER };

#define ALARM_EVERY_NS (60 * NS_PER_S)
#define EVENT_HOLDS_NS (150 * NS_PER_S) /* a cluster raises an event again each minute while its cause lasts */

/* Whether the alarm has to be told now. From then on it counts as told. */
static bool take_news(struct alarm_state *state, const struct shard *shard, bool holds)
{
	state->told &= holds;
	if (!holds || state->told || state->next_ns > shard_now_ns(shard))
		return false;
	state->told = true;
	state->next_ns = shard_now_ns(shard) + ALARM_EVERY_NS;
	return true;
}

/* `rest` follows the alarm's name in the text, and needs no escaping. */
static void tell(struct gateway *gateway, struct shard *shard, const char *name, const struct text *rest)
{
	LOCAL_TEXT(json, WEBHOOK_BODY_BYTES);

	alert_begin(&json, shard, "gateway.alarm", gateway->services.node, NULL);
	text_literal(&json, ",\"text\":\"tollgate: node ");
	alert_add_name(&json, gateway->services.node);
	text_append(&json, " reports ", name, text_slice(rest), "\"");
	json_put_string(&json, "alarm", name);
	text_char(&json, '}');
	watch_tell(gateway->watch, shard, text_slice(&json));
}

/* The detail can quote a configuration, which a chat channel is not to see. */
static void tell_of_cluster(struct gateway *gateway, struct shard *shard, const struct cluster_alarm *alarm)
{
	const struct cluster_subject *subject = &alarm->subject;
	LOCAL_TEXT(rest, REST_BYTES);

	if (subject->node[0]) {
		text_literal(&rest, " about the node ");
		alert_add_name(&rest, slice_of_string(subject->node));
	}
	if (subject->workspace[0]) {
		text_string(&rest, subject->node[0] ? " and the workspace " : " about the workspace ");
		alert_add_id(&rest, subject->workspace);
	}
	text_format(&rest, ". %s The command tollgate cluster shows %s.", alarm->message,
		subject->detail[0] ? "the details" : "each node's state");
	tell(gateway, shard, alarm->name, &rest);
}

static void follow_cluster(struct gateway *gateway, struct shard *shard)
{
	struct cluster_alarm alarm;

	for (unsigned i = ALARM_OF_CLUSTER;
		i < ALARMS_MAX && cluster_alarm_at(gateway->services.cluster, i - ALARM_OF_CLUSTER, &alarm); i++) {
		struct alarm_state *state = &gateway->alarms[i];

		if (alarm.events != state->raised)
			state->raised_ns = shard_now_ns(shard);
		state->raised = alarm.events;
		if (take_news(state, shard,
			    alarm.lasts || (alarm.events && state->raised_ns + EVENT_HOLDS_NS > shard_now_ns(shard))))
			tell_of_cluster(gateway, shard, &alarm);
	}
}

static void follow_disk(struct gateway *gateway, struct shard *shard, const struct settings *settings)
{
	const struct process_metrics *process = &gateway->services.telemetry->process;
	uint64_t free_bytes = metric_get(&process->disk_free_bytes), reserve_bytes = settings->disk.reserve_bytes;
	LOCAL_TEXT(rest, REST_BYTES);

	if (!take_news(&gateway->alarms[ALARM_DISK], shard,
		    metric_get(&process->disk_bytes) && free_bytes <= reserve_bytes))
		return;
	text_append(&rest, ". The disk of its data_dir has ", free_bytes >> 20,
		" MiB free, and disk_reserve_bytes asks for ", reserve_bytes >> 20,
		" MiB. Enlarge the disk, or lower retention.receipts_days.");
	tell(gateway, shard, "disk_short", &rest);
}

static void follow_sinks(struct gateway *gateway, struct shard *shard, const struct settings *settings)
{
	unsigned count = settings->telemetry.sink_count, late = 0;
	LOCAL_TEXT(rest, REST_BYTES);

	while (late < count && sinks_lag_s(gateway->services.sinks, late) <= SINK_LAG_MAX_S)
		late++;
	if (!take_news(&gateway->alarms[ALARM_SINK], shard, late < count))
		return;
	text_literal(&rest, ". Receipts have waited over five minutes for the sink ");
	alert_add_name(&rest, slice_of_string(settings->telemetry.sinks[late].name));
	text_string(&rest,
		sinks_is_failing(gateway->services.sinks, late)
			? ", because deliveries to it fail. The log has the error. Check that service, and its entry in receipt_sinks."
			: ", because it takes them too slowly. Check the load of that service.");
	tell(gateway, shard, "sink_lag", &rest);
}

static void follow_certificates(struct gateway *gateway, struct shard *shard)
{
	int64_t end_s = atomic_load(&gateway->tls_not_after_s);
	int64_t left_s = end_s - (int64_t)(shard_wall_ns(shard) / NS_PER_S);
	LOCAL_TEXT(rest, REST_BYTES);

	if (!take_news(&gateway->alarms[ALARM_CERTIFICATE], shard, left_s < CERTIFICATE_LEFT_MIN_S))
		return;
	text_format(&rest, ". The TLS certificate of one of its listeners %s on ", left_s > 0 ? "expires" : "expired");
	alert_add_minute(&rest, (uint64_t)end_s * NS_PER_S);
	text_literal(&rest, ". Renew the file that tls.cert names, and run tollgate reload.");
	tell(gateway, shard, "certificate_expiring", &rest);
}

void alarms_look(struct gateway *gateway, struct shard *shard, const struct settings *settings)
{
	follow_disk(gateway, shard, settings);
	follow_sinks(gateway, shard, settings);
	follow_certificates(gateway, shard);
	if (CONFIG(CLUSTER) && gateway->services.cluster)
		follow_cluster(gateway, shard);
}
