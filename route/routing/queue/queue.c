/* See queue.h. */
#include "route/routing/queue/queue.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

/* Service is tokens over weight, in 65,536ths. */
enum { SERVICE_SHIFT = 16 };

/* The first member of keys (line 0), lines (key 0) and flows, which share one hash table. */
struct queue_node {
	struct queue_node *next;
	uint64_t line, key;
};

struct queue_key {
	struct queue_node node;
	unsigned call_count;
};

/* One key in one line. */
struct queue_flow {
	struct queue_node node;
	struct queue_line *line;
	struct list link;  /* in the line's `ready` or `resting` */
	struct list seats; /* the oldest call first */
	uint64_t served;   /* the service of calls that have left */
	uint64_t expected; /* that of calls that have begun, by their estimates */
	unsigned begun_count;
};

struct queue_line {
	struct queue_node node;
	struct list link;
	struct list ready; /* flows whose first call needs this line */
	struct list resting;
	uint64_t level;          /* the virtual time: no ready flow has less service */
	struct queue_seat *next; /* whose turn is next; NULL: it has to be chosen */
	bool turn_given;
	uint32_t freed_count;
	unsigned seat_count;
};

/* ---- the table ---- */

static struct queue_node **link_of(struct queue *queue, uint64_t line, uint64_t key)
{
	uint64_t hash = (line ^ key) * UINT64_C(0x9e3779b97f4a7c15);
	struct queue_node **link = &queue->buckets[hash >> (64 - QUEUE_BUCKET_BITS)];

	while (*link && ((*link)->line != line || (*link)->key != key))
		link = &(*link)->next;
	return link;
}

/* A new node is zeroed. NULL: out of memory. */
static void *find_or_add(struct queue *queue, uint64_t line, uint64_t key, size_t bytes)
{
	struct queue_node **link = link_of(queue, line, key);

	if (!*link && (*link = calloc(1, bytes)))
		**link = (struct queue_node){.line = line, .key = key};
	return *link;
}

static void free_node(struct queue *queue, struct queue_node *node)
{
	*link_of(queue, node->line, node->key) = node->next;
	free(node);
}

/* ---- flows ---- */

static uint64_t service_of(const struct queue_ticket *ticket, uint64_t tokens)
{
	return (MIN(tokens, UINT32_MAX) << SERVICE_SHIFT) / ticket->weight;
}

static struct queue_seat *first_seat(const struct queue_flow *flow)
{
	return list_empty(&flow->seats) ? NULL : container_of(flow->seats.next, struct queue_seat, link);
}

/* After a change of its first seat or its service. */
static void refile(struct queue_flow *flow)
{
	const struct queue_seat *first = first_seat(flow);

	list_remove(&flow->link);
	list_append(first && first->needed ? &flow->line->ready : &flow->line->resting, &flow->link);
	flow->line->next = NULL;
}

static bool goes_before(const struct queue_flow *a, const struct queue_flow *b)
{
	if (a->served + a->expected != b->served + b->expected)
		return a->served + a->expected < b->served + b->expected;
	return first_seat(a)->ticket->arrived_ns < first_seat(b)->ticket->arrived_ns;
}

/* ---- lines ---- */

/* An idle flow is kept while it is ahead, or a key with one call at a time would never pay for it. */
static void forget_idle_flows(struct queue *queue, struct queue_line *line)
{
	list_for_each_safe (flow, &line->resting, struct queue_flow, link) {
		if (!line->seat_count)
			flow->served = 0;
		if (first_seat(flow) || flow->begun_count || flow->served > line->level)
			continue;
		list_remove(&flow->link);
		free_node(queue, &flow->node);
	}
}

/* The level leaves estimates out, so that one that is too high costs no other key anything. */
static struct queue_seat *next_seat(struct queue *queue, struct queue_line *line)
{
	const struct queue_flow *best = NULL;
	uint64_t least = UINT64_MAX;

	if (line->next)
		return line->next;
	list_for_each (flow, &line->ready, struct queue_flow, link) {
		flow->served = MAX(flow->served, line->level);
		least = MIN(least, flow->served);
		if (!best || goes_before(flow, best))
			best = flow;
	}
	if (best) {
		line->level = least;
		line->next = first_seat(best);
	}
	forget_idle_flows(queue, line);
	return line->next;
}

static void offer_turn(struct queue *queue, struct queue_line *line, uint64_t now_ns)
{
	struct queue_seat *seat = line->turn_given ? NULL : next_seat(queue, line);

	line->freed_count += board_take_freed(&queue->board, line->node.line);
	if (!seat || seat->ticket->turn)
		return;
	if (seat->freed_count == line->freed_count && seat->retry_ns > now_ns) {
		queue->wake_ns = MIN(queue->wake_ns, seat->retry_ns);
		return;
	}
	seat->freed_count = line->freed_count;
	seat->ticket->turn = line;
	line->turn_given = true;
	queue->give_turn(seat->ticket, (unsigned)(seat - seat->ticket->seats));
}

/* After any change; it may free the line. A line is on the board before it gives a turn, so no freed room is missed. */
static void update(struct queue *queue, struct queue_line *line, uint64_t now_ns)
{
	if (line->seat_count) {
		board_write(&queue->board, line->node.line, list_empty(&line->ready) ? LINE_HELD : LINE_CONTENDED);
		offer_turn(queue, line, now_ns);
		return;
	}
	board_write(&queue->board, line->node.line, LINE_EMPTY);
	line->level = 0;
	forget_idle_flows(queue, line);
	if (!list_empty(&line->resting))
		return;
	list_remove(&line->link);
	free_node(queue, &line->node);
}

/* NULL: out of memory. */
static struct queue_flow *flow_of(struct queue *queue, uint64_t line_id, uint64_t key, uint64_t now_ns)
{
	struct queue_line *line = find_or_add(queue, line_id, 0, sizeof(*line));
	struct queue_flow *flow = line ? find_or_add(queue, line_id, key, sizeof(*flow)) : NULL;

	if (line && !line->link.next) {
		list_init(&line->ready);
		list_init(&line->resting);
		list_append(&queue->lines, &line->link);
	}
	if (line && !flow)
		update(queue, line, now_ns);
	if (flow && !flow->line) {
		flow->line = line;
		list_init(&flow->seats);
		list_append(&line->resting, &flow->link);
	}
	return flow;
}

/* ---- seats ---- */

/* Room whose time nobody knows may have been freed before the line was on the board, so the call tries again at once.
 */
static bool take_seat(struct queue *queue, struct queue_ticket *ticket, uint64_t now_ns)
{
	const struct queue_place *place = &ticket->places[ticket->seat_count];
	struct queue_seat *seat = &ticket->seats[ticket->seat_count];
	struct queue_flow *flow = flow_of(queue, place->line, ticket->key, now_ns);
	struct list *before;

	if (!flow)
		return false;
	*seat = (struct queue_seat){.ticket = ticket,
		.flow = flow,
		.needed = place->need != NEED_NONE,
		.freed_count = flow->line->freed_count - 1};
	if (place->need == NEED_ROOM && place->room_ns) {
		seat->freed_count = flow->line->freed_count;
		seat->room_ns = place->room_ns;
		seat->retry_ns = place->retry_ns;
	}
	before = flow->seats.prev;
	while (before != &flow->seats &&
		container_of(before, struct queue_seat, link)->ticket->arrived_ns > ticket->arrived_ns)
		before = before->prev;
	list_prepend(before, &seat->link);
	flow->line->seat_count++;
	ticket->seat_count++;
	if (first_seat(flow) == seat)
		refile(flow);
	return true;
}

static void renew_seat(struct queue_seat *seat, const struct queue_place *place)
{
	seat->needed = place->need != NEED_NONE;
	if (place->need == NEED_ROOM) {
		seat->room_ns = place->room_ns;
		seat->retry_ns = place->retry_ns;
	}
	if (first_seat(seat->flow) == seat)
		refile(seat->flow);
}

static void leave_seat(struct queue_seat *seat)
{
	bool was_first = first_seat(seat->flow) == seat;

	list_remove(&seat->link);
	seat->flow->line->seat_count--;
	if (was_first)
		refile(seat->flow);
}

/* ---- tickets ---- */

static void return_turn(struct queue_ticket *ticket)
{
	if (ticket->turn)
		ticket->turn->turn_given = false;
	ticket->turn = NULL;
}

static bool count_call(struct queue *queue, struct queue_ticket *ticket)
{
	struct queue_key *key = find_or_add(queue, 0, ticket->key, sizeof(*key));

	if (!key || key->call_count == QUEUE_KEY_CALLS_MAX)
		return false;
	key->call_count++;
	queue->waiting_count++;
	ticket->counted = key;
	return true;
}

static void stop_waiting(struct queue *queue, struct queue_ticket *ticket)
{
	return_turn(ticket);
	for (unsigned i = 0; i < ticket->seat_count; i++)
		leave_seat(&ticket->seats[i]);
	if (!--ticket->counted->call_count)
		free_node(queue, &ticket->counted->node);
	ticket->counted = NULL;
	if (!--queue->waiting_count)
		queue->wake_ns = UINT64_MAX;
}

/* The earliest time at which any line may have room for it. Nobody overtakes the call whose turn is next. */
static uint64_t earliest_room_ns(struct queue *queue, struct queue_ticket *ticket)
{
	uint64_t earliest_ns = UINT64_MAX;

	for (const struct queue_seat *seat = ticket->seats; seat < ticket->seats + ticket->seat_count; seat++) {
		const struct queue_seat *next = seat->needed ? next_seat(queue, seat->flow->line) : NULL;

		if (seat->needed)
			earliest_ns = MIN(earliest_ns, MAX(seat->room_ns, next ? next->room_ns : 0));
	}
	return earliest_ns;
}

static bool seat_call(struct queue *queue, struct queue_ticket *ticket, uint64_t now_ns)
{
	if (!ticket->counted && !count_call(queue, ticket))
		return false;
	return_turn(ticket);
	for (unsigned i = 0; i < ticket->seat_count; i++)
		renew_seat(&ticket->seats[i], &ticket->places[i]);
	while (ticket->seat_count < ticket->place_count)
		if (!take_seat(queue, ticket, now_ns))
			return false;
	return true;
}

void queue_init(struct queue *queue, queue_give_turn *give_turn)
{
	queue->give_turn = give_turn;
	queue->wake_ns = UINT64_MAX;
	list_init(&queue->lines);
}

bool queue_wait(struct queue *queue, struct queue_ticket *ticket, uint64_t now_ns, uint64_t *room_ns)
{
	bool seated;

	assert(ticket->key && ticket->weight && ticket->place_count <= QUEUE_PLACES_MAX);
	if (ticket->begun)
		queue_leave(queue, ticket, 0, now_ns);
	seated = seat_call(queue, ticket, now_ns);
	*room_ns = seated ? earliest_room_ns(queue, ticket) : 0;
	if (!seated || *room_ns > ticket->deadline_ns) {
		queue_leave(queue, ticket, 0, now_ns);
		return false;
	}
	for (unsigned i = 0; i < ticket->seat_count; i++)
		update(queue, ticket->seats[i].flow->line, now_ns);
	return true;
}

void queue_begin(struct queue *queue, struct queue_ticket *ticket, uint32_t places, uint64_t now_ns)
{
	assert(ticket->turn);
	stop_waiting(queue, ticket);
	ticket->begun = true;
	for (unsigned i = 0; i < ticket->seat_count; i++) {
		struct queue_flow *flow = ticket->seats[i].flow;

		if (places >> i & 1) {
			flow->served = MAX(flow->served, flow->line->level);
			flow->expected += service_of(ticket, ticket->estimated_tokens);
			flow->begun_count++;
			refile(flow);
		} else {
			ticket->seats[i].flow = NULL;
		}
		update(queue, flow->line, now_ns);
	}
}

void queue_leave(struct queue *queue, struct queue_ticket *ticket, uint64_t tokens, uint64_t now_ns)
{
	if (ticket->counted)
		stop_waiting(queue, ticket);
	for (unsigned i = 0; i < ticket->seat_count; i++) {
		struct queue_flow *flow = ticket->seats[i].flow;

		if (!flow)
			continue;
		if (ticket->begun) {
			flow->expected -= service_of(ticket, ticket->estimated_tokens);
			flow->served += service_of(ticket, tokens);
			flow->begun_count--;
			refile(flow);
		}
		update(queue, flow->line, now_ns);
	}
	ticket->seat_count = 0;
	ticket->begun = false;
}

void queue_look(struct queue *queue, uint64_t now_ns)
{
	queue->wake_ns = UINT64_MAX;
	list_for_each (line, &queue->lines, struct queue_line, link)
		if (line->seat_count)
			offer_turn(queue, line, now_ns);
}
