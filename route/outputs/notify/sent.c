/* See sent.h. */
#include "route/outputs/notify/sent.h"

#include "core/buffer.h"

#include <stdlib.h>

void sent_alerts_fini(struct sent_alerts *sent)
{
	while (sent->count)
		free(sent->alerts[--sent->count]);
}

/* A webhook that has half of the list loses its own oldest alert, so that it cannot push out all the others'. */
static void make_room(struct sent_alerts *sent, const char *webhook)
{
	unsigned own_count = 0, own_oldest = 0, at;

	for (unsigned i = 0; i < sent->count; i++)
		if (strcmp(sent->alerts[i]->webhook, webhook) == 0 && own_count++ == 0)
			own_oldest = i;
	at = own_count >= SENT_ALERTS_MAX / 2 ? own_oldest : 0;
	free(sent->alerts[at]);
	for (sent->count--; at < sent->count; at++)
		sent->alerts[at] = sent->alerts[at + 1];
}

uint64_t sent_alerts_add(struct sent_alerts *sent, const char *webhook, struct slice body, uint64_t wall_ns)
{
	size_t name_bytes = strlen(webhook) + 1;
	struct sent_alert *alert = calloc(1, sizeof(*alert) + name_bytes + body.size + BUFFER_PADDING_BYTES);
	uint64_t number;

	if (!alert)
		return 0;
	alert->at_ns = wall_ns;
	memcpy(alert->webhook, webhook, name_bytes);
	alert->body = slice_of(memcpy(alert->webhook + name_bytes, body.data, body.size), body.size);
	pthread_mutex_lock(&sent->lock);
	if (sent->count == SENT_ALERTS_MAX)
		make_room(sent, webhook);
	number = alert->number = ++sent->last_number;
	sent->alerts[sent->count++] = alert;
	pthread_mutex_unlock(&sent->lock);
	return number;
}

void sent_alerts_end(struct sent_alerts *sent, uint64_t number, enum delivery delivery)
{
	pthread_mutex_lock(&sent->lock);
	for (unsigned i = 0; i < sent->count; i++)
		if (sent->alerts[i]->number == number)
			sent->alerts[i]->delivery = delivery;
	pthread_mutex_unlock(&sent->lock);
}
