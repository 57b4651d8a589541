/*
 * A store's answers to the questions of query.h, for its own node and for others. A question begins with its verb (1)
 * and an owner.
 *
 *   ids    question: the ids
 *          answer: for each its standing (1), and from OBJECT_DELETED on its kind (1), place and credential (8)
 *   page   question: kind (1), oldest first (1), `after`, purpose, limit, the time, and the wanted ids
 *          answer: has_more (1), and the page's bytes
 */
#ifndef ROUTE_CONTENT_PROVIDER_OBJECTS_ANSWER_H
#define ROUTE_CONTENT_PROVIDER_OBJECTS_ANSWER_H

#include "core/text.h"
#include "route/content/provider_objects/provider_object.h"
#include "route/content/stored/remote.h"

enum object_verb { OBJECT_ASK_IDS = STORED_OTHER_MIN, OBJECT_ASK_PAGE, OBJECT_ANNOUNCE }; /* of the wire format */

/* Inside records_work.work(). 0, -EBADMSG, -ENOMEM or -EIO. The caller frees answer->data in any case. */
int object_answer(const struct store *store, struct slice question, struct text *answer);

/* The struct must live as long as the cluster. */
struct object_service {
	struct cluster *cluster;
	struct store *store;
	atomic_bool *has_objects; /* is set once any node has had an object */
};

/* Call before cluster_start(). The questions arrive through `stored`. */
void object_service_register(struct object_service *service, struct stored_service *stored);

#endif
