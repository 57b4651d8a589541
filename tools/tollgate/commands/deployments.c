/* `tollgate deployments`: how each way to a provider fares at a running gateway. */
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/listing.h"

static const struct table_column columns[] = {
	{"DEPLOYMENT", "deployment", COLUMN_NAME, 44, 0},
	{"STATE", "state", COLUMN_STATE, 13, 0},
	{"ATTEMPTS", "recent.attempts", COLUMN_NUMBER, 8, 2},
	{"FAILED", "recent.failed", COLUMN_NUMBER, 8, 1},
	{"ELSEWHERE", "recent.served_elsewhere", COLUMN_NUMBER, 9, 3},
	{"FAILING SINCE", "failing_since", COLUMN_WHOLE, 24, 5},
	{"LAST ERROR", "last_error.kind", COLUMN_WHOLE, 19, 1},
	{"STATUS", "last_error.status", COLUMN_STATUS, 6, 4},
	{"CAUSE", "last_error.cause", COLUMN_WHOLE, 1, 4},
	{0},
};

static bool list_deployments(struct client *client, const struct arguments *arguments)
{
	(void)arguments;
	return listing_print(client, &(struct listing){.path = "/admin/deployments", .columns = columns});
}

const struct command command_deployments = {
	.name = "deployments",
	.summary = "list the deployments, with their states and last errors",
	.description = "Lists each provider's models by credential. The counts are this node's, of about five minutes. "
		       "ELSEWHERE counts the requests that another deployment served because this one was down.",
	.ask = list_deployments,
};
