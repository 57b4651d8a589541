/*
 * The routes of SCIM 2.0 (RFC 7644). The tenancy's thread reads and changes users. This file passes those requests on,
 * forgets a leaver's accounts at MCP servers, and describes the service.
 */
#include "route/admin/api/scim.h"

#include "core/json_write.h"
#include "route/control/tenancy/scim/attributes.h"
#include "route/control/tenancy/scim/users.h"
#include "route/oidc/issuer.h"
#include "route/oidc/person.h"
#include "route/providers/dialects/scim.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/challenge.h"

#include <stdlib.h>

enum { URL_BYTES = 2048, UNMATCHED_SHOWN = 10 };

/* ---- users ---- */

struct scim_request {
	struct tenancy_ask ask;
	struct scim_ask scim;
	struct request *request;
	struct slice answer;
};

static void respond(struct scim_request *r)
{
	struct request *request = r->request;
	struct response response;

	if (r->scim.verb == SCIM_DELETE) {
		request_answer(request, 204, MEDIA_SCIM, SLICE(""));
		return;
	}
	response_init(&response, request, r->ask.status, MEDIA_SCIM);
	if (r->scim.verb == SCIM_CREATE)
		text_append(&response.headers, "Location: ", r->scim.users_url, r->scim.made_id, "\r\n");
	response_set_body(&response, request, r->answer);
	request_send(request, &response);
}

/* The issuer tries again after a 503, and each deactivation forgets anew. */
static void on_forgotten(void *context, bool has_forgotten_all)
{
	struct scim_request *r = context;

	trie_fini(&r->scim.offboarded);
	if (r->request->gone)
		return;
	if (has_forgotten_all)
		respond(r);
	else
		request_refuse_overloaded(r->request, SLICE("overloaded"),
			SLICE("The user is blocked, but some of their accounts at MCP servers are still stored. Try again."));
}

static void on_answered(struct tenancy_ask *ask)
{
	struct scim_request *r = container_of(ask, struct scim_request, ask);
	struct request *request = r->request;
	const struct api_error error = {.status = ask->status,
		.code = ask->code,
		.message = slice_of_string(ask->message),
		.kind = slice_of_string(r->scim.fault),
		.retry_after_s = ask->status == 503};

	if (ask->answer) {
		r->answer = arena_copy(&request->arena, slice_of(ask->answer, ask->answer_bytes));
		admin_forget_leavers(request, &r->scim.offboarded, on_forgotten, r);
	} else {
		trie_fini(&r->scim.offboarded);
		if (!request->gone)
			request_refuse(request, &error);
	}
	free(ask->answer);
	free(ask->replication.unconfirmed);
	request_release(request);
}

static void print_url(const struct request *request, const char *path, struct text *url)
{
	challenge_print_public_origin(request, url);
	text_append(url, SCIM_PATH, path);
}

static void ask_tenancy(struct request *request)
{
	struct scim_request *r = page_alloc(request, sizeof(*r));
	struct text url = arena_text(&request->arena, URL_BYTES);

	if (!r)
		return;
	print_url(request, "Users/", &url);
	r->request = request;
	r->scim = (struct scim_ask){.verb = request->route->verb,
		.issuer = request_scim_issuer(request),
		.user_id = arena_copy(&request->arena, request->argument),
		.users_url = text_or(&url, SLICE(SCIM_PATH "Users/"))};
	r->ask = (struct tenancy_ask){.shard = request->worker->shard,
		.done = on_answered,
		.verb = TENANCY_SCIM,
		.kind = TENANT_SCIM_USER,
		.query = arena_copy(&request->arena, request->http->head.query),
		.body = arena_copy(&request->arena, request->http->body),
		.context = &r->scim};
	if (!r->scim.user_id.data || !r->ask.query.data || !r->ask.body.data) {
		request_refuse_memory(request);
		return;
	}
	request_actor(request, &r->ask.actor);
	r->ask.actor.is_scim = true;
	r->ask.actor.is_person = false;
	r->ask.actor.id = slice_of_string(r->scim.issuer->url);
	request_hold(request);
	tenancy_ask_start(request->worker->services->tenancy, &r->ask);
}

/* ---- the service's description ---- */

#define CORE "urn:ietf:params:scim:schemas:core:2.0:"

static void end_resource(const struct request *request, const char *type, const char *path, struct text *json)
{
	LOCAL_TEXT(url, URL_BYTES);

	print_url(request, path, &url);
	json_put_array(json, "schemas");
	text_append(json, "\"" CORE, type, "\"],\"meta\":{\"resourceType\":\"", type, "\"");
	json_put_text(json, "location", text_slice(&url));
	text_literal(json, "}}");
}

static void print_config(const struct request *request, struct text *json)
{
	text_format(json,
		"{\"patch\":{\"supported\":true},\"filter\":{\"supported\":true,\"maxResults\":%d},"
		"\"bulk\":{\"supported\":false,\"maxOperations\":0,\"maxPayloadSize\":0},"
		"\"changePassword\":{\"supported\":false},\"sort\":{\"supported\":false},\"etag\":{\"supported\":false},"
		"\"authenticationSchemes\":[{\"type\":\"oauthbearertoken\",\"name\":\"Bearer token\","
		"\"description\":\"The token of identity.issuers[].scim\"}]",
		SCIM_PAGE_USERS_MAX);
	end_resource(request, "ServiceProviderConfig", "ServiceProviderConfig", json);
}

static void print_user_type(const struct request *request, struct text *json)
{
	text_literal(json, "{\"id\":\"User\",\"name\":\"User\",\"endpoint\":\"/Users\",\"schema\":\"" CORE "User\"");
	end_resource(request, "ResourceType", "ResourceTypes/User", json);
}

#define ATTRIBUTE(name, type, many, required, unique)                                                                  \
	"{\"name\":\"" name "\",\"type\":\"" type "\",\"multiValued\":" many ",\"required\":" required                 \
	",\"caseExact\":false,\"mutability\":\"readWrite\",\"returned\":\"default\",\"uniqueness\":\"" unique "\""
#define SIMPLE(name, type) ATTRIBUTE(name, type, "false", "false", "none") "}"
#define COMPLEX(name, many, parts) ATTRIBUTE(name, "complex", many, "false", "none") ",\"subAttributes\":[" parts "]}"

/* These are the usual attributes. Any other is kept too. */
static void print_user_schema(const struct request *request, struct text *json)
{
	static const char *const attributes[] = {
		ATTRIBUTE("userName", "string", "false", "true", "server") "}",
		SIMPLE("active", "boolean"),
		SIMPLE("displayName", "string"),
		SIMPLE("title", "string"),
		COMPLEX("name", "false",
			SIMPLE("formatted", "string") "," SIMPLE("givenName", "string") "," SIMPLE(
				"familyName", "string")),
		COMPLEX("emails", "true",
			SIMPLE("value", "string") "," SIMPLE("type", "string") "," SIMPLE("primary", "boolean")),
	};

	text_literal(json, "{\"id\":\"" SCIM_USER_SCHEMA "\",\"name\":\"User\",\"attributes\":[");
	for (size_t i = 0; i < countof(attributes); i++)
		text_string(json_put(json, NULL), attributes[i]);
	text_char(json, ']');
	end_resource(request, "Schema", "Schemas/" SCIM_USER_SCHEMA, json);
}

static void print_as_list(const struct request *request, struct text *json)
{
	text_literal(json, "{\"schemas\":[\"" SCIM_LIST_SCHEMA
			   "\"],\"totalResults\":1,\"startIndex\":1,\"itemsPerPage\":1,\"Resources\":[");
	request->route->print(request, json);
	text_literal(json, "]}");
}

static void show_list(struct request *request)
{
	request_answer_printed(request, MEDIA_SCIM, print_as_list);
}

static void print_no_groups(const struct request *, struct text *json)
{
	text_literal(json, "{\"schemas\":[\"" SCIM_LIST_SCHEMA
			   "\"],\"totalResults\":0,\"startIndex\":1,\"itemsPerPage\":0,\"Resources\":[]}");
}

/* Some issuers list the groups before they send any user, and give up if that fails. */
static void serve_groups(struct request *request)
{
	const struct slice message = SLICE("The gateway keeps no groups, since it reads them from each person's token. "
					   "Turn off the provisioning of groups at your identity provider.");

	if (request->route->method == HTTP_POST)
		page_refuse(request, 400, SLICE("invalid_value"), message, SLICE_NONE);
	else if (request->argument.data)
		page_refuse(request, 404, SLICE("unknown_path"), message, SLICE_NONE);
	else
		request_answer_printed(request, MEDIA_SCIM, print_no_groups);
}

static void show_one(struct request *request)
{
	const struct slice id = request->route->print == print_user_type ? SLICE("User") : SLICE(SCIM_USER_SCHEMA);

	if (!request->argument.data || slice_equal(request_unescape(request, request->argument), id))
		request_answer_printed(request, MEDIA_SCIM, request->route->print);
	else
		page_refuse(request, 404, SLICE("unknown_path"), SLICE("Only users are served here."), SLICE_NONE);
}

#define ROUTE(method, path, handler) method, SLICE_INIT(SCIM_PATH path), ACCESS_SCIM, .handle = handler
#define CHANGE(method, path, what) ROUTE(method, path, ask_tenancy), .verb = (what), .body_bytes_max = ADMIN_BODY_BYTES

static const struct route routes[] = {
	{ROUTE(HTTP_GET, "Users", ask_tenancy), .verb = SCIM_LIST},
	{ROUTE(HTTP_GET, "Users/*", ask_tenancy), .verb = SCIM_SHOW},
	{CHANGE(HTTP_POST, "Users", SCIM_CREATE)},
	{CHANGE(HTTP_POST, "Users/.search", SCIM_SEARCH)},
	{CHANGE(HTTP_POST, ".search", SCIM_SEARCH)},
	{CHANGE(HTTP_PUT, "Users/*", SCIM_REPLACE)},
	{CHANGE(HTTP_PATCH, "Users/*", SCIM_PATCH)},
	{CHANGE(HTTP_DELETE, "Users/*", SCIM_DELETE)},
	{ROUTE(HTTP_GET, "Groups", serve_groups)},
	{ROUTE(HTTP_GET, "Groups/*", serve_groups)},
	{ROUTE(HTTP_POST, "Groups", serve_groups), .body_bytes_max = ADMIN_BODY_BYTES},
	{ROUTE(HTTP_GET, "ServiceProviderConfig", show_one), .print = print_config},
	{ROUTE(HTTP_GET, "ResourceTypes", show_list), .print = print_user_type},
	{ROUTE(HTTP_GET, "ResourceTypes/*", show_one), .print = print_user_type},
	{ROUTE(HTTP_GET, "Schemas", show_list), .print = print_user_schema},
	{ROUTE(HTTP_GET, "Schemas/*", show_one), .print = print_user_schema},
	{0},
};

const struct route *const scim_routes[] = {routes, NULL};

/* ---- the status ---- */

/* Without memory for them, somebody is not counted. */
static void add_person(struct trie *people, char *user)
{
	LOCAL_TEXT(lower, PERSON_NAME_BYTES);

	scim_print_lower(slice_of_string(user), &lower);
	(void)trie_put(people, text_slice(&lower), user, NULL);
}

/* Personal keys tell of those who signed in at another node, or before this one started. */
static void print_issuer(const struct request *request, const struct issuer_settings *issuer, struct text *json)
{
	const struct scim_index *index = &request->snapshot->keys->people.scim;
	struct tenant_walk keys = {.index = request->snapshot->keys, .kind = TENANT_PERSONAL_KEY};
	struct trie people = issuer->state ? issuer_signed_in(issuer->state) : (struct trie){0};
	const struct personal_key_settings *key;
	uint64_t count = 0;

	while ((key = tenant_walk_next(&keys)))
		if (key->expires_at_ns > request->received_wall_ns &&
			person_is_of_issuer(&keys.index->people.ids, key->user, issuer))
			add_person(&people, key->user);
	json_put_object(json, NULL);
	json_put_string(json, "issuer", issuer->url);
	json_put_u64(json, "users", index->user_counts[issuer - request->settings->access.callers.issuers]);
	json_put_array(json, "unmatched_examples");
	for (const struct trie_entry *at = trie_first(&people); at; at = trie_after(&people, at->name))
		if (!scim_knows(index, slice_of_string(at->value)) && count++ < UNMATCHED_SHOWN)
			json_put_string(json, NULL, at->value);
	text_char(json, ']');
	json_put_u64(json, "unmatched_people", count);
	text_char(json, '}');
	trie_fini(&people);
}

unsigned scim_issuer_count(const struct settings *settings)
{
	unsigned count = 0;

	for (unsigned i = 0; i < settings->access.callers.issuer_count; i++)
		count += settings->access.callers.issuers[i].scim.token != NULL;
	return count;
}

void scim_print_status(const struct request *request, struct text *json)
{
	const struct caller_settings *callers = &request->settings->access.callers;

	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (callers->issuers[i].scim.token)
			print_issuer(request, &callers->issuers[i], json);
}
