/*
 * The codes of agents' sign-ins (RFC 8628). A code lives in the memory of the node that made it, and only that node
 * changes it, so it yields one key, once. Other nodes ask that one. A restart forgets it, and the agent begins anew.
 *
 *   pending -> claimed, while its key is made -> granted -> used
 *          `-> denied
 */
#ifndef ROUTE_SERVE_LOCAL_DEVICE_CODES_H
#define ROUTE_SERVE_LOCAL_DEVICE_CODES_H

#include "route/cluster/rpc.h"
#include "route/serve/request/request.h"

enum { DEVICE_CODE_LIFETIME_S = 600, USER_CODE_LETTERS = 8, DEVICE_SECRET_DIGITS = 64 };

#define USER_CODE_ALPHABET "BCDFGHJKLMNPQRSTVWXZ"

/* These numbers and the next struct are part of the cluster's wire format. */
enum device_state { DEVICE_PENDING, DEVICE_CLAIMED, DEVICE_GRANTED, DEVICE_USED, DEVICE_DENIED };
enum device_verb { DEVICE_SHOW, DEVICE_CLAIM, DEVICE_RELEASE, DEVICE_GRANT, DEVICE_DENY, DEVICE_POLL, DEVICE_VERBS };

/* A question and its reply. It has only bytes, and each text ends with a NUL. */
struct device_note {
	uint8_t verb;  /* in */
	uint8_t state; /* out: before the verb, which does nothing in a state that it does not fit */
	char user_code[USER_CODE_LETTERS + 1];
	char secret[DEVICE_SECRET_DIGITS + 1]; /* in, for DEVICE_POLL */
	struct device_asker {
		char surface[32 + 1], user_agent[128 + 1], address[64];
	} asker; /* out */
	struct device_grant {
		char key[128], name[128 + 1];
		char expires_at[40]; /* RFC 3339 */
	} grant;                     /* in, for DEVICE_GRANT; out, for DEVICE_POLL */
};

struct device_codes;
int device_codes_open(struct services *services);    /* sets services->device_codes, before cluster_start() */
void device_codes_close(struct device_codes *codes); /* accepts NULL */

/* Adds a code for `note->asker`, and fills in its user code and secret. False: this address has its share. */
bool device_code_add(struct request *request, struct device_note *note);

uint64_t device_codes_node(const struct services *services); /* this node's id; 0 without a cluster */

/* It lies in the request's arena. */
struct device_ask {
	struct request *request;              /* is held meanwhile */
	void (*done)(struct device_ask *ask); /* may run at once, and runs also when the client has left */
	struct device_note note;
	uint64_t node; /* in: the one that has the code, or 0 to ask all in turn; out: the one that has it */
	int result;    /* 0; -ENOENT: there is no such code; -EHOSTUNREACH: a node that may have it did not reply */
	/* Private. */
	struct cluster_call rpc;
	bool asks_all;
};

void device_ask_start(struct device_ask *ask);

#endif
