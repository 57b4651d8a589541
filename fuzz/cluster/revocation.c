/*
 * Admins change, rotate and revoke at any node, under every fault. P4: a node that confirmed the end of a secret never
 * admits it again. Once the cluster has converged, no node does, and all serve the same objects.
 */
#include "core/sim/sim_datagram.h"
#include "fuzz/cluster/world.h"
#include "route/control/tenancy/replication/replicator_internal.h"

#include <stdio.h>

enum { STEPS = 28, SECRETS_MAX = STEPS + 4, TEXT_BYTES = 160 };

struct secret {
	char path[TEXT_BYTES], text[TEXT_BYTES]; /* `path` is the key's or token's path in the admin API */
	bool is_token;
	unsigned ended_on[MACHINES_MAX]; /* 1 + disks_lost of a machine that confirmed its end */
};

struct history {
	unsigned count;
	struct secret secrets[SECRETS_MAX];
};

static unsigned draw(struct world *world, unsigned count)
{
	return (unsigned)sim_between(world->sim, 0, count - 1);
}

static struct ask *admin(struct machine *machine, const char *method, const char *target, const char *body)
{
	return ask_http(machine, WORLD_MASTER_KEY, method, target, body);
}

static struct slice answer_text(const struct ask *ask, const char *name)
{
	return look_string(look_member(bytes_slice(&ask->body), name));
}

static struct ask *present(struct machine *machine, const struct secret *secret)
{
	return ask_http(machine, secret->text, "GET", secret->is_token ? "/admin/alerts" : "/v1/models", NULL);
}

static void expect_refusal(struct ask *ask)
{
	if (ask->status == 200)
		broken(ask->machine->world->sim, "P4 revocation", "%s admits an ended secret of %s", ask->machine->name,
			((const struct secret *)ask->context)->path);
}

static void present_ended(struct machine *machine, struct secret *secret)
{
	struct ask *ask = present(machine, secret);

	ask->context = secret;
	ask->done = expect_refusal;
}

static bool has_confirmed(const struct machine *machine, const struct secret *secret)
{
	return secret->ended_on[machine->index] == 1 + machine->disks_lost;
}

/* A node that joined after the request was sent may be neither listed as unconfirmed nor notified. */
static bool is_confirmed_by(const struct ask *ask, const struct machine *machine)
{
	struct slice names = look_member(bytes_slice(&ask->body), "unconfirmed");
	const struct gossip_member *member;

	if (machine->state != MACHINE_UP || ask->machine->state != MACHINE_UP ||
		memmem(names.data, names.size, machine->name, strlen(machine->name)))
		return false;
	member = gossip_member(machine_gossip(ask->machine), gossip_member_at(machine_gossip(machine), 0)->is.id);
	return member && member->state != GOSSIP_LEFT && member->since_ns + NS_PER_S < ask->sent_ns;
}

static void on_made(struct ask *ask)
{
	struct history *history = ask->machine->world->context;
	struct secret *secret = &history->secrets[history->count];
	struct slice text = ask->status / 100 == 2 ? answer_text(ask, "secret") : SLICE_NONE, id;

	if (!text.data)
		return;
	history->count++;
	id = answer_text(ask, "id");
	secret->is_token = slice_starts_with(id, SLICE("tok_"));
	snprintf(secret->text, TEXT_BYTES, "%.*s", (int)text.size, text.data);
	snprintf(secret->path, TEXT_BYTES, "/admin/%s/%.*s", secret->is_token ? "tokens" : "keys", (int)id.size,
		id.data);
}

static void on_ended(struct ask *ask)
{
	struct world *world = ask->machine->world;
	struct secret *secret = ask->context;

	for (unsigned i = 0; ask->status == 200 && i < world->machine_count; i++) {
		if (!is_confirmed_by(ask, &world->machines[i]))
			continue;
		secret->ended_on[i] = 1 + world->machines[i].disks_lost;
		present_ended(&world->machines[i], secret);
	}
	on_made(ask);
}

static void make_secret(struct machine *machine, bool token)
{
	admin(machine, "POST", token ? "/admin/tokens" : "/admin/keys",
		token ? "{\"name\":\"t\",\"role\":\"viewer\"}" : "{\"name\":\"k\"}")
		->done = on_made;
}

/* Whether this is its key's first secret, which any rotation without an overlap ends, whatever that node has seen. */
static bool is_first(const struct history *history, const struct secret *secret)
{
	const struct secret *at = history->secrets;

	while (strcmp(at->path, secret->path) != 0)
		at++;
	return at == secret;
}

static void change_secret(struct machine *machine, struct secret *secret, unsigned step)
{
	enum { REVOKE, ROTATE_AT_ONCE, ROTATE, RENAME, LIMIT, CHOICES };
	unsigned choice = secret->is_token ? REVOKE : draw(machine->world, CHOICES);
	char text[2 * TEXT_BYTES];
	struct ask *ask;

	if (choice >= RENAME) {
		snprintf(text, sizeof(text), choice == RENAME ? "{\"name\":\"k%u\"}" : "{\"limits\":{\"rpd\":1%u}}",
			step);
		admin(machine, "PATCH", secret->path, text);
		return;
	}
	snprintf(text, sizeof(text), "%s/rotate", secret->path);
	ask = choice == REVOKE ? admin(machine, "DELETE", secret->path, NULL)
			       : admin(machine, "POST", text, choice == ROTATE ? "{}" : "{\"overlap_seconds\":0}");
	ask->context = secret;
	ask->done = choice == REVOKE || (choice == ROTATE_AT_ONCE && is_first(machine->world->context, secret))
			    ? on_ended
			    : on_made;
}

/* Few names, so that the sides of a partition collide. */
static void change_other(struct machine *machine)
{
	static const char *const changes[][3] = {
		{"POST", "/admin/workspaces", "{\"id\":\"w\"}"},
		{"DELETE", "/admin/workspaces/w"},
		{"PATCH", "/admin/workspaces/default", "{\"limits\":{\"rpm\":900}}"},
		{"PATCH", "/admin/workspaces/default", "{\"platform_fee_percent\":3}"},
		{"DELETE", "/admin/workspaces/default"},
		{"POST", "/admin/teams", "{\"id\":\"t\"}"},
		{"POST", "/admin/teams", "{\"id\":\"t\",\"workspace\":\"w\"}"},
		{"PATCH", "/admin/teams/t", "{\"limits\":{\"rpm\":800}}"},
		{"DELETE", "/admin/teams/t"},
		{"POST", "/admin/keys", "{\"name\":\"member\",\"team\":\"t\"}"},
		{"POST", "/admin/connections", "{\"name\":\"c\",\"provider\":\"p\",\"api_key\":\"of-the-workspace\"}"},
		{"PATCH", "/admin/routing", "{\"quality_threshold\":0.25}"},
		{"PATCH", "/admin/routing", "{\"quality_threshold\":null}"},
	};
	const char *const *change = changes[draw(machine->world, countof(changes))];

	admin(machine, change[0], change[1], change[2]);
}

static void act(struct machine *machine, unsigned step)
{
	struct history *history = machine->world->context;
	struct secret *secret = history->count ? &history->secrets[draw(machine->world, history->count)] : NULL;

	if (secret && has_confirmed(machine, secret))
		present_ended(machine, secret);
	if (!secret || step % 6 == 0)
		make_secret(machine, step == 6);
	else
		change_secret(machine, secret, step);
	if (step % 2)
		change_other(machine);
	else if (step % 8 == 0) /* a query over all members must end, whatever their faults */
		admin(machine, "GET", step % 16 ? "/admin/audit" : "/admin/audit?format=csv", NULL);
}

static void check_same(struct world *world, const char *target)
{
	const struct ask *first = ask_wait(admin(&world->machines[0], "GET", target, NULL));

	for (unsigned i = 1; i < world->machine_count; i++) {
		const struct ask *other =
			world->machines[i].gone ? first : ask_wait(admin(&world->machines[i], "GET", target, NULL));

		if (other->status != 200 || !slice_equal(bytes_slice(&first->body), bytes_slice(&other->body)))
			broken(world->sim, "all nodes serve the same", "%s at n0:\n%.*s\nat n%u:\n%.*s", target,
				(int)first->body.size, first->body.data, i, (int)other->body.size, other->body.data);
	}
}

/* A secret's end may be lost only with the disks of all nodes that confirmed it. */
static void check_ended(struct world *world, struct secret *secret)
{
	bool ended = false;

	for (unsigned i = 0; i < world->machine_count; i++)
		ended |= !world->machines[i].gone && has_confirmed(&world->machines[i], secret);
	for (unsigned i = 0; ended && i < world->machine_count; i++)
		if (!world->machines[i].gone)
			present_ended(&world->machines[i], secret);
}

static uint64_t revocation(uint64_t seed)
{
	static const char *const lists[] = {"/admin/keys", "/admin/teams", "/admin/workspaces", "/admin/tokens",
		"/admin/connections", "/admin/routing"};
	struct world *world = world_open(seed, FAULTS_ALL);
	struct history history = {0};

	world->context = &history;
	world_start(world);
	for (unsigned step = 0; step < STEPS; step++) {
		struct machine *machine = world_pick(world);

		if (machine)
			act(machine, step);
		world_storm(world, sim_between(world->sim, 0, NS_PER_S));
	}
	world_heal(world);
	world_run(world, 8 * NS_PER_S); /* a node that has just started publishes, and secrets are fetched */
	world_converge(world);
	world_run(world, NS_PER_S);
	for (unsigned i = 0; i < history.count; i++)
		check_ended(world, &history.secrets[i]);
	for (size_t i = 0; i < countof(lists); i++)
		check_same(world, lists[i]);
	return world_close(world);
}
WORKLOAD(revocation);

/* ---- without faults ---- */

static void expect_status(struct ask *ask, unsigned status, const char *property)
{
	if (ask_wait(ask)->status != status)
		broken(ask->machine->world->sim, property, "%s answered %u %.*s", ask->machine->name, ask->status,
			(int)ask->body.size, ask->body.data);
}

static void expect_text(struct ask *ask, const char *text, const char *property)
{
	if (!ask_wait(ask)->body.size || !memmem(ask->body.data, ask->body.size, text, strlen(text)))
		broken(ask->machine->world->sim, property, "%s answered without %s: %.*s", ask->machine->name, text,
			(int)ask->body.size, ask->body.data);
}

static bool drop_datagram(void *, const struct sim_datagram *)
{
	return false;
}

/* Writes a field of a key as another version might. */
static void write_foreign(struct machine *machine, const struct secret *key, const char *field, const char *value)
{
	struct object_field written = {slice_of_string(field), 1, slice_of_string(value)};
	struct replicator *replicator = node_gateway(machine->node)->services.tenancy->replicator;
	char name[OBJECT_NAME_BYTES];
	struct object object = {0};
	uint64_t seq;

	sim_process_enter(machine->process);
	shard_current = cluster_thread(node_gateway(machine->node)->services.cluster);
	if (!object_name_of_row(name, RECORDS_KEYS, slice_of_string(strrchr(key->path, '/') + 1)) ||
		object_merge_fields(&object, 0, false, &written, 1) < 0 ||
		replicator_publish(replicator, name, object_bytes(&object), &seq) < 0)
		broken(machine->world->sim, "a record is written", "not that of %s", key->path);
	shard_current = NULL;
	sim_process_leave();
	object_free(&object);
	world_run(machine->world, 2 * NS_PER_S);
}

/* Keeps the tenancy busy, as a long reload does. */
static void hold_tenancy(struct machine *machine)
{
	struct tenancy *tenancy = node_gateway(machine->node)->services.tenancy;

	while (tenancy->busy)
		world_run(machine->world, NS_PER_MS);
	tenancy->busy = true;
}

static void release_tenancy(struct machine *machine)
{
	node_gateway(machine->node)->services.tenancy->busy = false;
	ask_wait(admin(machine, "GET", "/admin/teams", NULL)); /* wakes the tenancy */
}

static bool second_is_up(struct world *world)
{
	return world->machines[1].state == MACHINE_UP;
}

/* Stores a team without writing its record, as a crash between the two leaves it. */
static void store_unpublished_team(struct machine *machine)
{
	struct tenancy *tenancy = node_gateway(machine->node)->services.tenancy;
	struct replicator *replicator = tenancy->replicator;

	world_run(machine->world, 2 * NS_PER_S); /* lets the replicator's jobs end */
	tenancy->replicator = NULL;
	expect_status(admin(machine, "POST", "/admin/teams", "{\"id\":\"t\"}"), 201, "a team is made");
	tenancy->replicator = replicator;
}

/* A key is used before its record has come, changed by a newer version, and revoked while a node is busy. */
static void new_key(struct world *world, const struct secret *key)
{
	struct machine *maker = &world->machines[0], *user = &world->machines[1];

	world->machine_count = 2;
	world->cluster_yaml = ", datagram_bytes: 1472"; /* a record that does not fit one would come over TLS */
	world_start(world);
	sim_tap_datagrams(world->sim, drop_datagram, NULL);
	admin(maker, "POST", "/admin/workspaces", "{\"id\":\"w\"}");
	world_run(world, NS_PER_S / 2);
	on_made(ask_wait(admin(maker, "POST", "/admin/keys", "{\"name\":\"k\",\"workspace\":\"w\"}")));
	expect_status(admin(user, "GET", key->path, NULL), 404, "no record comes without datagrams");
	expect_status(ask_call(user, key->text, 16, false), 200, "read your writes");
	sim_tap_datagrams(world->sim, NULL, NULL);

	write_foreign(maker, key, "scolour", "\"red\"");
	expect_status(present(user, key), 200, "an unknown field does no harm");
	write_foreign(maker, key, "sscopes", "[\"models\",\"telepathy\"]");
	expect_text(present(user, key), "disabled_api_key", "an unreadable key is disabled");
	expect_text(admin(user, "GET", "/admin/cluster", NULL), "\"unreadable\":1", "an unreadable key is counted");

	hold_tenancy(user);
	expect_text(admin(maker, "DELETE", key->path, NULL), "\"unconfirmed\":[\"n1\"]", "P4 revocation");
	release_tenancy(user);
	expect_text(admin(maker, "DELETE", key->path, NULL), "\"unconfirmed\":[]", "a revocation is confirmed");
	machine_crash(user, true);
	world_run_until(world, 60 * NS_PER_S, second_is_up);
	expect_text(present(user, key), "revoked_api_key", "P4 revocation");

	store_unpublished_team(user);
	machine_crash(user, true);
	world_run_until(world, 60 * NS_PER_S, second_is_up);
	world_run(world, 30 * NS_PER_S);
	expect_status(admin(maker, "GET", "/admin/teams/t", NULL), 200, "a start publishes what only its store has");
}

static void start_with_key(struct world *world)
{
	world_start(world);
	on_made(ask_wait(admin(world->machines, "POST", "/admin/keys", "{\"name\":\"k\"}")));
}

static void take_down(struct machine *machine)
{
	machine->gone = true;
	machine_crash(machine, true);
}

static void bring_up(struct machine *machine)
{
	machine->gone = false;
	machine_start_after(machine, 0);
	while (machine->state != MACHINE_UP)
		world_run(machine->world, NS_PER_MS);
}

/* The seed node returns, perhaps having seen the others die. Its nearest peer may have missed the revocation too. */
static void revoked_while_down(struct world *world, const struct secret *key)
{
	struct machine *absent = &world->machines[0], *near = &world->machines[1], *far = &world->machines[2];

	world->region_count = 1;
	start_with_key(world);
	take_down(near);
	take_down(far);
	world_run(world, draw(world, 2) * 40 * NS_PER_S);
	take_down(absent);
	bring_up(far);
	expect_status(present(far, key), 200, "a node that is cut off starts");
	expect_status(admin(far, "DELETE", key->path, NULL), 200, "a key is revoked");
	sim_link(far->host, absent->host)->delay_ns = 200 * NS_PER_MS;
	sim_path_cut(far->host, near->host, 10 * NS_PER_S);
	if (draw(world, 2)) {
		bring_up(near);
		expect_status(present(near, key), 200, "a node that is cut off starts");
	}
	bring_up(absent);
	if (draw(world, 2)) {
		hold_tenancy(absent);
		expect_text(admin(absent, "GET", "/readyz", NULL), "joining", "a node that is behind is not ready");
		expect_text(ask_call(absent, key->text, 16, false), "cluster_stale", "no call waits for ever");
		release_tenancy(absent);
	}
	expect_text(present(absent, key), "revoked_api_key", "a start catches up first");
	expect_status(admin(absent, "GET", "/readyz", NULL), 200, "a node that has caught up is ready");
}

static void revoked_while_stale(struct world *world, const struct secret *key)
{
	struct machine *absent = &world->machines[1];

	world->cluster_yaml = ", max_stale_s: 15";
	start_with_key(world);
	world_isolate(absent, 16 * NS_PER_S);
	expect_text(admin(world->machines, "DELETE", key->path, NULL), "\"unconfirmed\":[\"n1\"]", "P4 revocation");
	hold_tenancy(absent);
	world_run(world, 16 * NS_PER_S);
	world_converge(world);
	world_run(world, NS_PER_S);
	expect_text(present(absent, key), "cluster_stale", "a stale node catches up first");
	release_tenancy(absent);
	world_run(world, 4 * NS_PER_S);
	expect_text(present(absent, key), "revoked_api_key", "P4 revocation");
	expect_status(admin(absent, "GET", "/readyz", NULL), 200, "a node that has caught up is ready");
}

/* The node keeps the cluster's time until it restarts, and then stamps by its own clock. */
static void revoked_in_the_future(struct world *world, const struct secret *key)
{
	struct machine *right = &world->machines[0], *wrong = &world->machines[1];
	int64_t ahead_ns = (int64_t)(NS_PER_DAY << draw(world, 16));
	char rotate[2 * TEXT_BYTES];

	world->region_count = 1;
	start_with_key(world);
	on_made(ask_wait(admin(right, "POST", "/admin/keys", "{\"name\":\"k\"}")));
	snprintf(rotate, sizeof(rotate), "%s/rotate", key->path);
	sim_step_wall(wrong->host, ahead_ns);
	world_run(world, NS_PER_S);
	on_made(ask_wait(admin(wrong, "POST", rotate, "{\"overlap_seconds\":1}")));
	take_down(wrong);
	world_isolate(wrong, 3 * NS_PER_S);
	bring_up(wrong);
	expect_status(admin(wrong, "PATCH", key->path, "{\"disabled\":true}"), 200, "a key is disabled");
	expect_status(admin(wrong, "DELETE", key[1].path, NULL), 200, "a key is revoked");
	sim_step_wall(wrong->host, -ahead_ns);
	world_converge(world);
	world_run(world, NS_PER_S);
	expect_text(present(right, &key[1]), "revoked_api_key", "a revocation needs no clock");
	expect_text(present(right, key), "invalid_api_key", "an overlap ends by the cluster's time");
	expect_text(present(right, &key[2]), "disabled_api_key", "a change needs no clock");
	expect_status(admin(right, "PATCH", key->path, "{\"disabled\":false}"), 200, "a key is enabled");
	expect_status(present(wrong, &key[2]), 200, "a change replaces what its node has seen");
}

/* Each case gets the secrets in the order in which it makes them. */
static uint64_t key_cases(uint64_t seed)
{
	static void (*const cases[])(struct world *, const struct secret *) = {
		revoked_in_the_future, new_key, revoked_while_down, revoked_while_stale};
	struct world *world = world_open(seed, 0);
	struct history history = {0};

	world->context = &history;
	world->machine_count = 3;
	cases[seed % countof(cases)](world, history.secrets);
	return world_close(world);
}
WORKLOAD(key_cases, .sampled = true);
