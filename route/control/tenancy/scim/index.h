/*
 * SCIM's users by their names, and the people whom they block. It is part of the index of tenants, so any thread may
 * read it without a lock. Only the users of an issuer that has SCIM turned on are in it.
 *
 * A user stands for each person whose id, in any case of ASCII letters, comes from one of their names, earlier ones
 * included. Names are given to newcomers, so whoever has a name now decides about it.
 */
#ifndef ROUTE_CONTROL_TENANCY_SCIM_INDEX_H
#define ROUTE_CONTROL_TENANCY_SCIM_INDEX_H

#include "core/trie.h"
#include "route/types/callers.h"

struct text;

enum { SCIM_NAME_BYTES_MAX = 512 };

struct scim_index {
	const struct caller_settings *callers;
	const struct tenant_index *tenants; /* of which it is a part */
	struct trie users;                  /* in several lists; the index of tenants owns the values */
	struct trie blocked;                /* by person: their issuer */
	struct trie blocked_by_hash;        /* the same, by scim_hash_person() */
	uint32_t user_counts[ISSUERS_MAX];  /* without the deleted */
};

/* Returns the issuer that has deactivated or deleted this person under any of their ids, or NULL. */
const struct issuer_settings *scim_blocker(const struct scim_index *index, struct slice person);
/* Whether they are blocked, and their issuer's rules reach this workspace. */
bool scim_blocks_in(const struct scim_index *index, struct slice person, const char *workspace);
/* The same for an upgrade's old process, which tells the new one only hashes. */
void scim_hash_person(const struct scim_index *index, struct slice person, uint8_t sha256[static 32]);
bool scim_blocks_hash_in(const struct scim_index *index, const uint8_t sha256[static 32], const char *workspace);
bool scim_knows(const struct scim_index *index, struct slice person); /* Some user stands for them. */
bool scim_knows_id(const struct scim_index *index, struct slice id);  /* likewise, without their other ids */
/* Whether nobody has this person's name now, and another than `taker` had it. */
bool scim_changes_hands(const struct scim_index *index, struct slice person, const struct scim_user_settings *taker);
/* Returns the time of the last change of the inactive user with this name, or else of one who had it earlier; or 0. */
uint64_t scim_given_up_ns(const struct scim_index *index, struct slice person);
bool scim_is_same_person(const struct scim_index *index, const char *a, const char *b);

const struct issuer_settings *scim_issuer_of(const struct scim_index *index, const struct scim_user_settings *user);

/* The user's name number `i` of those that give people's ids. Their present one comes last, and NULL after it. */
const char *scim_user_name(const struct issuer_settings *issuer, const struct scim_user_settings *user, unsigned i);

/* Walks an issuer's users that are not deleted, in the order of their ids. */
struct scim_walk {
	const struct scim_index *index;
	const struct issuer_settings *issuer;
	enum scim_id_from by;
	struct slice name; /* NULL data: all users. A userName matches in any case. */
	const struct scim_user_settings *at;
};

const struct scim_user_settings *scim_walk_next(struct scim_walk *walk); /* NULL at the end */

void scim_print_lower(struct slice name, struct text *text);

/* Adds or removes a user. False: out of memory, and the index can only be ended. */
bool scim_index_link(struct scim_index *index, const struct scim_user_settings *user, bool in);
struct scim_index scim_index_share(const struct scim_index *index);
void scim_index_fini(struct scim_index *index);

#endif
