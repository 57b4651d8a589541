/* Sends each line of a batch as a Kafka message, through an idempotent producer. librdkafka has its own threads. */
#include "route/outputs/sinks/transport.h"

#include "core/clock.h"
#include "core/text.h"
#include "core/why.h"

#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>

#define POLL_NS (2 * NS_PER_MS)

struct kafka_transport {
	struct transport transport;
	struct shard *shard;
	struct timer poll;
	rd_kafka_conf_t *conf;
	rd_kafka_t *producer; /* NULL after a fatal error; the next batch makes another */
	int32_t partition;
	unsigned unconfirmed;
	rd_kafka_resp_err_t error;      /* the batch's first error */
	rd_kafka_resp_err_t connection; /* the last failure to reach a broker, which says more than "timed out" */
	char topic[256];
};

static struct kafka_transport *kafka_of(struct transport *transport)
{
	return container_of(transport, struct kafka_transport, transport);
}

static bool open_producer(struct kafka_transport *kafka, char *why, size_t why_bytes)
{
	rd_kafka_conf_t *conf = rd_kafka_conf_dup(kafka->conf);

	kafka->producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, why_bytes);
	if (!kafka->producer)
		rd_kafka_conf_destroy(conf);
	return kafka->producer;
}

static void close_producer(struct kafka_transport *kafka)
{
	if (kafka->producer)
		rd_kafka_destroy(kafka->producer);
	kafka->producer = NULL;
}

/* ---- sending ---- */

static void on_delivery(rd_kafka_t *, const rd_kafka_message_t *message, void *context)
{
	struct kafka_transport *kafka = context;

	kafka->unconfirmed--;
	if (!message->err)
		kafka->connection = RD_KAFKA_RESP_ERR_NO_ERROR;
	if (!kafka->error)
		kafka->error = message->err;
}

static void on_error(rd_kafka_t *, int error, const char *, void *context)
{
	struct kafka_transport *kafka = context;

	if (error != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN)
		kafka->connection = error;
}

static void on_poll(struct timer *timer)
{
	struct kafka_transport *kafka = container_of(timer, struct kafka_transport, poll);
	rd_kafka_resp_err_t fatal;
	char reason[1];

	rd_kafka_poll(kafka->producer, 0);
	fatal = rd_kafka_fatal_error(kafka->producer, reason, sizeof(reason));
	if (fatal) {
		kafka->error = fatal;
		close_producer(kafka);
	} else if (kafka->unconfirmed) {
		timer_arm(&kafka->shard->timers, timer, shard_now_ns(kafka->shard) + POLL_NS);
		return;
	}
	if (kafka->error == RD_KAFKA_RESP_ERR__MSG_TIMED_OUT && kafka->connection)
		kafka->error = kafka->connection;
	kafka->transport.done(kafka->transport.owner, kafka->error ? rd_kafka_err2str(kafka->error) : NULL);
}

/* The key is the id that is every line's first value, so that a compacted topic drops duplicates. */
static rd_kafka_resp_err_t produce(const struct kafka_transport *kafka, struct slice line)
{
	struct slice rest = line, id;

	slice_cut(&rest, ':');
	slice_cut(&rest, '"');
	id = slice_cut(&rest, '"');
	return rd_kafka_producev(kafka->producer, RD_KAFKA_V_TOPIC(kafka->topic),
		RD_KAFKA_V_PARTITION(kafka->partition), RD_KAFKA_V_KEY(id.data, id.size),
		RD_KAFKA_V_VALUE((void *)line.data, line.size), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
		RD_KAFKA_V_END);
}

static void send_lines(struct transport *transport, struct feed_batch *batch)
{
	struct kafka_transport *kafka = kafka_of(transport);
	struct slice lines = text_slice(&batch->lines);
	char why[256];

	if (!kafka->producer && !open_producer(kafka, why, sizeof(why))) {
		transport->done(transport->owner, why);
		return;
	}
	kafka->unconfirmed = 0;
	kafka->error = RD_KAFKA_RESP_ERR_NO_ERROR;
	while (lines.size && !kafka->error) {
		kafka->error = produce(kafka, slice_cut(&lines, '\n'));
		kafka->unconfirmed += !kafka->error;
	}
	on_poll(&kafka->poll);
}

static void cancel(struct transport *transport)
{
	struct kafka_transport *kafka = kafka_of(transport);

	timer_disarm(&kafka->shard->timers, &kafka->poll);
	transport->done(transport->owner, "cancelled");
}

/* ---- setup ---- */

static void free_transport(struct transport *transport)
{
	struct kafka_transport *kafka = kafka_of(transport);

	close_producer(kafka);
	rd_kafka_conf_destroy(kafka->conf);
	free(kafka);
}

/* Hides the library's error, which would repeat the value. Refuses Kerberos, which runs `kinit` and loads plug-ins. */
static bool set_all(
	rd_kafka_conf_t *conf, const struct named_value *properties, size_t count, char *why, size_t why_bytes)
{
	for (const struct named_value *p = properties; p < properties + count; p++) {
		bool kerberos = strstr(p->name, "sasl.mechanism") && strstr(p->value, "GSSAPI");

		if (kerberos || rd_kafka_conf_set(conf, p->name, p->value, why, why_bytes) != RD_KAFKA_CONF_OK)
			return fail_why(false, why, why_bytes,
				"the property %.64s is unknown, or its value is not supported", p->name);
	}
	return true;
}

static bool configure(rd_kafka_conf_t *conf, const struct sink_settings *settings, char *why, size_t why_bytes)
{
	char brokers[SINK_TEXT_BYTES_MAX], timeout_ms[24];
	struct text list = text_over(brokers, sizeof(brokers));
	const struct named_value own[] = {{"bootstrap.servers", brokers}, {"enable.idempotence", "true"},
		{"message.timeout.ms", timeout_ms}, {"queue.buffering.max.messages", "1000000"},
		{"client.id", "tollgate"}, {"compression.codec", "lz4"}, {"sasl.mechanisms", "PLAIN"},
		{"socket.keepalive.enable", "true"}};

	for (unsigned i = 0; i < settings->brokers.count; i++) {
		text_string(&list, settings->brokers.list[i]);
		text_char(&list, i + 1 < settings->brokers.count ? ',' : '\0');
	}
	if (list.full)
		return fail_why(false, why, why_bytes, "brokers is longer than %d bytes: a few are enough",
			SINK_TEXT_BYTES_MAX);
	snprintf(timeout_ms, sizeof(timeout_ms), "%u", (unsigned)(settings->timeout_ns / NS_PER_MS));
	rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
	rd_kafka_conf_set_error_cb(conf, on_error);
	rd_kafka_conf_set_log_cb(conf, NULL); /* by default it bypasses the gateway's log for standard error */
	return set_all(conf, own, countof(own), why, why_bytes) &&
	       (!settings->option_count || set_all(conf, settings->options, settings->option_count, why, why_bytes));
}

struct transport *transport_kafka_make(
	const struct sink_settings *settings, enum sink_feed feed, struct sink_home *home, char *why, size_t why_bytes)
{
	struct kafka_transport *kafka = calloc(1, sizeof(*kafka));

	snprintf(why, why_bytes, "out of memory");
	if (!kafka)
		return NULL;
	kafka->transport = (struct transport){.send = send_lines, .cancel = cancel, .free = free_transport};
	kafka->shard = &home->courier->shard;
	kafka->partition = feed == FEED_AUDIT ? 0 : RD_KAFKA_PARTITION_UA; /* only a partition keeps an order */
	kafka->conf = rd_kafka_conf_new();
	rd_kafka_conf_set_opaque(kafka->conf, kafka);
	snprintf(kafka->topic, sizeof(kafka->topic), "%s", settings->topic);
	timer_init(&kafka->poll, on_poll);
	if (configure(kafka->conf, settings, why, why_bytes) && open_producer(kafka, why, why_bytes))
		return &kafka->transport;
	free_transport(&kafka->transport);
	return NULL;
}
