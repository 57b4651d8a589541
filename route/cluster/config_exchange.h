/*
 * What the nodes tell each other about their configurations. Each writes one record: which shared version it serves,
 * and what its providers, models and prices mean. No record holds a text or a secret. Those are fetched over TLS from a
 * member that has them, and are opaque here.
 *
 * There is no vote. Every node that shares its configuration moves to the highest version that a live member serves.
 * With voters, the author of a change first catches up with a majority, and acknowledges the change once a majority
 * serves it. The two majorities overlap, so a later author knows of every change that was acknowledged.
 * All functions are for the control thread, which reads and applies configurations.
 */
#ifndef ROUTE_CLUSTER_CONFIG_EXCHANGE_H
#define ROUTE_CLUSTER_CONFIG_EXCHANGE_H

#include "core/pack.h"
#include "route/settings/meaning.h"

struct cluster;
struct config_exchange;

enum { CONFIG_SECRET_ID_BYTES = 32, CONFIG_REASON_BYTES = 384, CONFIG_NAMES_BYTES = 4096 };

enum { CONFIG_ID_OF_FILE = 2 }; /* stands for the file with its fetched secrets; a version's id is odd */

/* Names a shared version. Zeros: there has been no change yet. */
struct config_stamp {
	uint64_t generation; /* above all that its author knew */
	uint64_t id;         /* random; it orders the versions of one generation */
};

static inline bool config_stamp_is_after(struct config_stamp one, struct config_stamp other)
{
	return one.generation != other.generation ? one.generation > other.generation : one.id > other.id;
}

struct config_offer {
	struct config_stamp served;
	struct settings_meaning meaning;
	bool shares, compares;
	bool has_providers;   /* Without any, the node has no older configuration worth serving. */
	bool ignores_edit;    /* The shared sections of its file were edited on the host. */
	bool overruled;       /* The served version has replaced one that its author had not seen. */
	struct slice version; /* the served one, for the members that ask */
	/* The file's encrypted secrets: the id and a packed string of each that is known, and the ids of the others. */
	struct slice secrets, wanted;
};

struct config_view {
	struct config_stamp newest; /* among the live members */
	uint64_t generation_max;    /* among all nodes */
	bool caught_up;             /* with a majority, since config_exchange_catch_up() */
	uint64_t checked_id;        /* the served version that the rest is about */
	bool outdated;              /* A member that is up has said that it serves a later one. */
	bool stored;                /* A majority of the voters serves it or a later one, or takeover is off. */
	bool confirming;            /* A live member has yet to apply or refuse it. */
	char unconfirmed[CONFIG_NAMES_BYTES]; /* the members that do not serve it, as JSON strings with commas */
};

/* Of two changes at once, all nodes take the one with the higher id. */
static inline bool config_view_is_overruled(const struct config_view *view, struct config_stamp own)
{
	return view->newest.generation == own.generation && view->newest.id > own.id;
}

static inline bool config_view_has_stored(const struct config_view *view, struct config_stamp own)
{
	return view->checked_id == own.id && view->stored;
}

enum config_delivery { DELIVERY_NONE, DELIVERY_VERSION, DELIVERY_SECRETS };

/* Open it before cluster_start(), and close it after cluster_stop(). NULL: out of memory. */
struct config_exchange *config_exchange_open(struct cluster *cluster);
void config_exchange_close(struct config_exchange *exchange); /* accepts NULL */

/* Copies the offer, and forgets a refusal. False: out of memory. */
bool config_exchange_offer(struct config_exchange *exchange, const struct config_offer *offer);

/* This node cannot apply that version. It is not fetched again before the next offer. */
void config_exchange_refuse(struct config_exchange *exchange, uint64_t id, const char *reason);

/* From now on, the node stays ready while it fetches a version. */
void config_exchange_settle(struct config_exchange *exchange);

/* Clears the view's `caught_up`, until this node has what a majority has now. Without takeover that takes one tick. */
void config_exchange_catch_up(struct config_exchange *exchange);

bool config_exchange_has_delivery(struct config_exchange *exchange);

/* Takes what was fetched. The caller frees the bytes with sealed_free(). */
enum config_delivery config_exchange_take(struct config_exchange *exchange, char **bytes, size_t *size);

void config_exchange_view(struct config_exchange *exchange, struct config_view *view);

/* Returns the secret with this id from a list as in struct config_offer. NULL data: it is not there. */
static inline struct slice config_secret_find(struct slice secrets, const void *id)
{
	for (struct unpacker reader = unpacker_over(secrets); unpack_has_more(&reader);) {
		struct slice known = unpack_slice(&reader, CONFIG_SECRET_ID_BYTES), secret = unpack_string(&reader);

		if (!reader.bad && memcmp(known.data, id, CONFIG_SECRET_ID_BYTES) == 0)
			return secret;
	}
	return SLICE_NONE;
}

/* Any thread: the node lacks a version or secrets that it needs before it is ready. */
bool cluster_awaits_config(const struct cluster *cluster);

#endif
