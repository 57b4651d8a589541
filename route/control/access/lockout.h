/*
 * Whoever presents secrets that never existed, so often in a window, gets 429 for further ones for a while. Failures
 * are counted by address and by the SHA-256 of the secret. A secret that exists or existed is never counted or locked
 * out, so nobody behind a shared address suffers for a neighbour.
 *
 * All shards share one table of fixed size without locks, and only failures touch it. A race can cost a count, not make
 * one up. A full set forgets who failed longest ago, and who is locked out last of all.
 */
#ifndef ROUTE_CONTROL_ACCESS_LOCKOUT_H
#define ROUTE_CONTROL_ACCESS_LOCKOUT_H

#include "core/slice.h"
#include "route/settings/features.h"

#include <sys/socket.h>

struct lockout;

enum { LOCKOUT_SETS = 4096, LOCKOUT_WAYS = 8 }; /* 1 MiB */

struct lockout *lockout_open(void); /* NULL when memory is out */
void lockout_close(struct lockout *lockout);

/* What failures are counted by. An IPv6 address counts with its /64, since that is what one customer has. */
uint64_t lockout_id_of_address(const struct lockout *lockout, const struct sockaddr_storage *address);
uint64_t lockout_id_of_secret(const struct lockout *lockout, struct slice secret);

/* Ids differ from node to node, and names do not. An address's name points into it. */
enum { LOCKOUT_NAME_BYTES = 32 };
struct slice lockout_name_of_address(const struct sockaddr_storage *address);
struct slice lockout_name_of_secret(struct slice secret, uint8_t memory[static LOCKOUT_NAME_BYTES]);

/* Another node has locked it out. */
void lockout_impose(struct lockout *lockout, struct slice name, uint64_t until_ns, uint64_t now_ns);

/* Whether anybody is locked out: else the rest need not be asked. */
bool lockout_is_used(const struct lockout *lockout, uint64_t now_ns);

/* How long it is locked out yet; 0: it is not. */
uint64_t lockout_left_ns(const struct lockout *lockout, uint64_t id, uint64_t now_ns);

/* Counts a failure. True when this one locks it out. `failures` 0 in the rules: nobody ever is. */
bool lockout_fail(struct lockout *lockout, const struct lockout_settings *rules, uint64_t id, uint64_t now_ns);

enum auth_event { AUTH_WRONG_KEY, AUTH_WRONG_ADMIN_KEY, AUTH_LOCKOUT, AUTH_EVENTS };
enum { AUDITS_AN_HOUR = 60, AUDIT_PAUSE_S = 600 };

/*
 * Rations the audit log, for each kind of event apart: AUDITS_AN_HOUR in all, and one for an address in AUDIT_PAUSE_S.
 * When it returns true, *skipped is how many events went without a record since the last one.
 */
bool lockout_may_audit(
	struct lockout *lockout, enum auth_event event, uint64_t address, uint64_t now_ns, uint64_t *skipped);

#endif
