/* A forecast goes from the call's shard to the owner shard, to the cluster's thread, and back to the call's shard. */
#include "route/metering/limits/forecast.h"

#include "route/cluster/cluster.h"
#include "route/metering/limits/book.h"
#include "route/metering/limits/hold.h"
#include "route/metering/limits/terms.h"

#include <stdlib.h>

struct posted_forecast {
	struct escrow_request request;
	struct limit_forecast *forecast;
	struct escrow_claim claims[];
};

/* ---- on the cluster's thread ---- */

DEFINE_REPLY(on_back, struct limit_forecast, rights.message)

static void send_back(struct limit_forecast *forecast)
{
	struct limit_rights *rights = &forecast->rights;

	shard_send(forecast->shard, &rights->message, on_back, cluster_thread(rights->owner->book->cluster));
}

static void on_noted(struct escrow_request *request)
{
	struct posted_forecast *posted = container_of(request, struct posted_forecast, request);

	send_back(posted->forecast);
	free(posted);
}

/* Passes a forecast on to the escrow. If memory runs out, the call borrows when it reserves. */
static void tell_escrow(struct letter *message)
{
	struct limit_forecast *forecast = container_of(message, struct limit_forecast, rights.message);
	struct escrow_claim claims[LIMIT_CLAIMS_MAX];
	unsigned count = limit_rights_named_claims(&forecast->rights, claims);
	struct posted_forecast *posted = malloc(sizeof(*posted) + count * sizeof(*claims));

	if (!posted) {
		send_back(forecast);
		return;
	}
	posted->forecast = forecast;
	posted->request = (struct escrow_request){.done = on_noted,
		.claims = memcpy(posted->claims, claims, count * sizeof(*claims)),
		.count = count,
		.is_forecast = true};
	escrow_request_start(escrow_of(forecast->rights.owner->book->escrow), &posted->request);
}

/* ---- on the owner shard ---- */

/*
 * Begins the forecast's windows, and sends it on to the cluster's thread. The escrow reads a window's meters, which
 * only the owner shard may begin.
 */
static void begin_windows(struct letter *message)
{
	const struct limit_rights *rights = container_of(message, struct limit_rights, message);
	struct limit_shard *owner = rights->owner;

	assert_on_shard(owner->shard);
	limit_holds_follow(owner, rights->moment);
	budget_begin_periods(rights->subject->budgets, rights->subject->budget_count, rights->moment);
	shard_send(cluster_thread(owner->book->cluster), message, tell_escrow, owner->shard);
}

/* ---- on the call's shard ---- */

static bool is_at_hand(const struct limit_rights *rights)
{
	struct escrow_claim claims[LIMIT_CLAIMS_MAX];

	for (unsigned i = limit_rights_claims(rights, claims); i--;) {
		const struct escrow_terms *terms = &claims[i].terms;

		if (terms->meter.share->first_day != terms->id.first_day ||
			add_nusd(escrow_taken(&terms->meter), claims[i].amount) > terms->meter.share->cap)
			return false;
	}
	return true;
}

bool limit_forecast_init(
	struct limit_forecast *forecast, const struct limit_request *request, uint32_t moment, int64_t nusd)
{
	struct limit_shard *owner = limit_owner(request->shard, request->owner);

	*forecast = (struct limit_forecast){.shard = request->shard->shard,
		.rights = {.owner = owner,
			.subject = request->subject,
			.moment = moment,
			.nusd = nusd,
			.balance_nusd = request->ask.hosted ? nusd : 0}};
	return owner && owner->clustered && !is_at_hand(&forecast->rights);
}

void limit_forecast_send(struct limit_forecast *forecast, void (*done)(struct limit_forecast *forecast))
{
	struct limit_rights *rights = &forecast->rights;

	forecast->done = done;
	if (rights->owner->shard == forecast->shard)
		begin_windows(&rights->message);
	else
		shard_send(rights->owner->shard, &rights->message, begin_windows, forecast->shard);
}
