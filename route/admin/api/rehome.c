/* POST /admin/cluster/rehome: moves the homes of workspaces, or takes them from a node that is lost. */
#include "route/admin/api/admin.h"

#include "core/arena_text.h"
#include "core/json_write.h"
#include "route/cluster/members.h"
#include "route/metering/limits/cluster.h"
#include "route/metering/runs/writers.h"

#include <errno.h>
#include <stdlib.h>

enum { ANSWER_BYTES = 2048, NODE_JSON_BYTES = 6 * GOSSIP_NAME_BYTES, ID_DIGITS = 16 };

struct rehome {
	struct request *request;
	struct admin_ask *audit;
	struct slice workspace; /* NULL data means all workspaces */
	struct escrow_move move;
};

static bool refuse(struct request *request, uint16_t status, struct slice code, const char *message, struct slice param)
{
	if (!request->gone)
		page_refuse(request, status, code, slice_of_string(message), param);
	return false;
}

static bool refuse_value(struct request *request, const char *message, struct slice param)
{
	return refuse(request, 400, SLICE("invalid_value"), message, param);
}

/* ---- the response ---- */

static void print_answer(const struct rehome *rehome, struct text *json)
{
	const struct cluster *cluster = rehome->request->worker->services->cluster;
	const struct escrow_move *move = &rehome->move;

	text_char(json, '{');
	json_put_text_or_null(json, "workspace", rehome->workspace);
	escrow_print_node(cluster, rehome->workspace.data ? move->home.owner : move->rehome.to, json_put(json, "home"));
	json_put_u64(json, "generation", move->home.generation);
	escrow_print_node(cluster, move->rehome.lost, json_put(json, "lost"));
	json_put_usd(json, "at_risk_usd", move->rehome.at_risk_nusd);
	json_put_array(json, "unconfirmed");
	for (unsigned i = 0; i < move->unconfirmed_count; i++)
		escrow_print_node(cluster, move->unconfirmed[i], json_put(json, NULL));
	text_literal(json, "]}");
}

static void on_moved(struct escrow_move *move)
{
	struct rehome *rehome = container_of(move, struct rehome, move);
	struct request *request = rehome->request;
	struct text json =
		arena_text(&request->arena, ANSWER_BYTES + (size_t)move->unconfirmed_count * NODE_JSON_BYTES);
	struct tenancy_note note = {.kind = "cluster",
		.verb = move->rehome.forfeit ? "forfeit" : "rehome",
		.object = rehome->workspace.data ? rehome->workspace : SLICE("*")};

	print_answer(rehome, &json);
	note.after = text_or(&json, SLICE("{}"));
	if (move->result == -EBUSY)
		refuse_value(request, "That node is still considered up. Stop it, and wait until it is shown as dead.",
			SLICE("lost"));
	else if (move->result < 0)
		refuse(request, 503, SLICE("home_unreachable"),
			"An owner node is silent, or has not taken over. If it is gone for good, name it as 'lost'.",
			SLICE_NONE);
	else if (!move->rehome.dry_run)
		admin_ask_note(rehome->audit, &note, note.after);
	else if (!request->gone)
		request_answer(request, 200, MEDIA_JSON, note.after);
	request_release(request);
}

/* ---- the request ---- */

enum field { WORKSPACE, TO, LOST, FORFEIT, DRY_RUN, FIELDS };
static const struct slice field_names[FIELDS] = {
	SLICE_INIT("workspace"), SLICE_INIT("to"), SLICE_INIT("lost"), SLICE_INIT("forfeit"), SLICE_INIT("dry_run")};

/* A missing, null or false field has NULL data. A misspelt one is rejected, since its default may do more. */
static bool read_fields(struct request *request, struct slice values[static FIELDS])
{
	struct json_parser *json = request->worker->json;
	unsigned count = 0;

	if (!admin_read_object(request, "Send a JSON object: {\"workspace\": \"default\", \"to\": \"NODE\"}."))
		return false;
	for (enum field field = 0; field < FIELDS; field++) {
		json_ref value = json_member(json, 0, field_names[field]);
		enum json_type type = value == JSON_NONE ? JSON_NULL : json_type(json, value);

		count += value != JSON_NONE;
		if (type == (field < FORFEIT ? JSON_STRING : JSON_TRUE))
			values[field] = field < FORFEIT ? json_string(json, value) : SLICE("true");
		else if (type != JSON_NULL && (field < FORFEIT || type != JSON_FALSE))
			return refuse_value(request, field < FORFEIT ? "Expected a name." : "Expected true or false.",
				field_names[field]);
	}
	if (count != json_count(json, 0))
		return refuse_value(request, "The fields are workspace, to, lost, forfeit and dry_run.", SLICE_NONE);
	return true;
}

/* Prefers a node that is down, since a replacement often reuses the name. A forgotten node is found only by id. */
static uint64_t find_lost(const struct cluster *cluster, struct slice name)
{
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(cluster, members);
	char digits[ID_DIGITS + 1] = {0};
	uint64_t found = 0;

	for (unsigned i = 0; i < count; i++)
		if (slice_equal(members[i]->name, name) && (!found || !cluster_member_is_up(members[i])))
			found = members[i]->id;
	if (found || name.size != ID_DIGITS)
		return found;
	memcpy(digits, name.data, ID_DIGITS);
	return strspn(digits, "0123456789abcdef") == ID_DIGITS ? strtoull(digits, NULL, 16) : 0;
}

static bool read_nodes(struct request *request, const struct slice values[static FIELDS], struct escrow_rehome *rehome)
{
	const struct cluster *cluster = request->worker->services->cluster;
	const struct cluster_member *to =
		values[TO].data ? cluster_member_by_name(cluster, values[TO]) : cluster_self(cluster);

	if (!to || !cluster_member_is_up(to) || to->draining)
		return refuse_value(
			request, "The new owner has to be a member that is up and not draining.", field_names[TO]);
	rehome->to = to->id;
	if (!values[LOST].data && (rehome->forfeit || !values[WORKSPACE].data))
		return refuse_value(
			request, "Name the lost node, or a workspace without 'forfeit'.", field_names[LOST]);
	if (!values[LOST].data)
		return true;
	rehome->lost = find_lost(cluster, values[LOST]);
	if (!rehome->lost)
		return refuse_value(
			request, "Expected a node's name or id, as GET /admin/cluster has them.", field_names[LOST]);
	return true;
}

static bool read_body(struct request *request, struct rehome *rehome)
{
	struct slice values[FIELDS] = {0};
	const struct workspace_settings *workspace;

	if (!read_fields(request, values))
		return false;
	rehome->move.rehome.forfeit = values[FORFEIT].data != NULL;
	rehome->move.rehome.dry_run = values[DRY_RUN].data != NULL;
	if (values[WORKSPACE].data) {
		workspace = tenant_index_item(request->snapshot->keys, TENANT_WORKSPACE, values[WORKSPACE]);
		if (!workspace)
			return refuse(request, 404, SLICE("workspace_not_found"),
				"There is no workspace with this id. GET /admin/workspaces lists them.",
				field_names[WORKSPACE]);
		rehome->workspace = slice_of_string(workspace->id);
		rehome->move.rehome.workspace = escrow_workspace_hash(rehome->workspace);
	}
	return read_nodes(request, values, &rehome->move.rehome);
}

static void admin_rehome(struct request *request)
{
	struct escrow_service *escrow = limit_book_escrow(request->worker->limits->book);
	struct rehome *rehome = arena_zalloc(&request->arena, sizeof(*rehome));

	if (!CONFIG(CLUSTER) || !escrow) {
		refuse_value(request, "This gateway is not in a cluster.", SLICE_NONE);
		return;
	}
	if (rehome)
		rehome->audit = admin_ask_make(request);
	if (!rehome || !rehome->audit) {
		request_refuse_memory(request);
		return;
	}
	if (!read_body(request, rehome))
		return;
	rehome->request = request;
	rehome->move.shard = request->worker->shard;
	rehome->move.done = on_moved;
	rehome->move.forfeit_runs = run_writers_forfeit;
	request_hold(request);
	escrow_move_start(escrow, &rehome->move);
}

const struct route admin_rehome_routes[] = {
	{ADMIN_ROUTE(HTTP_POST, "/admin/cluster/rehome", ACTION_OPERATE, admin_rehome)},
	{0},
};
