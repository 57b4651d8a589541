// A write that rests on what somebody has changed since is refused: by If-Match, or by a payment's reference.
import assert from "node:assert/strict";
import { ask, furnish, must, openAlone, openTogether, outcome } from "../support/bounds_world.mjs";
import { MASTER_KEY, until } from "../support/harness.mjs";

const send = (node, method, path, body, etag) =>
  ask(node, MASTER_KEY, method, path, body, etag ? { "if-match": etag } : {});
const make = (node, list, body) => must(send(node, "POST", `/admin/${list}`, body));
let serial = 0;

// Each stored object by its route: its path among furnished things, and a change that makes it differ.
const OBJECTS = {
  "/admin/keys/{id}": ({ key }) => [`/admin/keys/${key}`, { models: [`m${++serial}*`] }],
  "/admin/teams/{id}": ({ emptyTeam }) => [`/admin/teams/${emptyTeam}`, { display_name: `${++serial}` }],
  "/admin/workspaces/{id}": ({ stored }) => [`/admin/workspaces/${stored}`, { display_name: `${++serial}` }],
  "/admin/connections/{id}": ({ connection }) => [`/admin/connections/${connection}`, { api_key: `key-${++serial}` }],
  "/admin/projects/{id}": ({ web }) => [`/admin/projects/${web}`, { max_streams: ++serial }],
  "/admin/projects/{id}/endpoints/{slug}": ({ project }) => [
    `/admin/projects/${project}/endpoints/e`,
    { model: "m", system_prompt: `${++serial}` },
  ],
  "/admin/people/{id}": ({ label }) => [`/admin/people/${label}-user?team=red`, { limits: { rpm: ++serial } }],
  "/admin/tokens/{id}": ({ token }) => [`/admin/tokens/${token}`],
  "/admin/personal-keys/{id}": ({ personal }) => [`/admin/personal-keys/${personal}`],
  "/admin/routing": () => ["/admin/routing", { blocked_models: [`none${++serial}*`] }],
  "/admin/guardrails": () => ["/admin/guardrails", { deny_patterns: [`word${++serial}`] }],
  "/admin/cache": () => ["/admin/cache", { ttl_seconds: 100 + ++serial }],
};

// The writes at other paths than their object's, with that object, and their path and body.
const ACTIONS = {
  "post /admin/keys/{id}/rotate": ["/admin/keys/{id}", (path) => [`${path}/rotate`, {}]],
  "post /admin/people/{id}/offboard": ["/admin/people/{id}", (path) => [path.replace("?", "/offboard?")]],
  "patch /admin/alerts": [
    "/admin/workspaces/{id}",
    (_, { stored }) => ["/admin/alerts", { workspace: stored, threshold_percent: 7 }],
  ],
};

// What replaces or deletes something that is no stored object.
const OTHERS = [
  "put /admin/config", // These two have the file's `version`.
  "patch /admin/config",
  "put /admin/catalog",
  "delete /admin/catalog",
  "delete /admin/cache",
  "delete /admin/people/{id}/accounts",
];

async function writesOf(node) {
  const { paths } = await must(send(node, "GET", "/openapi.json"));
  return Object.entries(paths)
    .filter(([route]) => route.startsWith("/admin/"))
    .flatMap(([route, methods]) => Object.entries(methods).map(([method, about]) => ({ method, route, about })))
    .map((write) => ({ ...write, name: `${write.method} ${write.route}` }))
    .filter(
      ({ method, name }) => (["put", "patch", "delete"].includes(method) || ACTIONS[name]) && !OTHERS.includes(name),
    );
}

const tests = {
  async "every write of a stored object refuses a stale ETag, and takes the current one of any node"(world) {
    const [first, last] = [world.nodes[0], world.nodes.at(-1)];
    for (const { method, route, name, about } of await writesOf(first)) {
      const [object, request] = ACTIONS[name] ?? [route];
      assert.ok(OBJECTS[object], `${name} is not walked`);
      const things = await furnish(world, "red");
      things.stored = (await make(first, "workspaces", { id: `stored-${++serial}` })).id;
      const [path, change] = OBJECTS[object](things);
      const etagAt = async (node) => (await send(node, "GET", path)).headers.etag;
      let stale = await etagAt(first);
      assert.match(stale ?? "", /^"\w+"$/, name);
      if (change) {
        const changed = await send(last, "PATCH", path, change, stale);
        assert.deepEqual([changed.status, changed.headers.etag], [200, await etagAt(last)], `${name}: ${changed.body}`);
      } else stale = '"another"';
      const current = await etagAt(last);
      assert.equal(await etagAt(first), current, name);
      const [target, body] = request?.(path, things) ?? [
        path,
        method === "delete" ? undefined : OBJECTS[object](things)[1],
      ];
      assert.equal(
        outcome(await send(first, method.toUpperCase(), target, body, stale)),
        "412 precondition_failed",
        name,
      );
      assert.equal(await etagAt(first), current, name);
      assert.equal(outcome(await send(first, method.toUpperCase(), target, body, `W/${current}`)), "200", name);
      assert.ok(about.responses[412], name);
    }
  },

  async "of writes with one ETag only one is taken, and an endpoint's does not depend on its neighbours"(world) {
    const node = world.nodes[0],
      { key, project } = await furnish(world, "red"),
      path = `/admin/keys/${key}`;
    const { etag } = (await send(node, "GET", path)).headers;
    const answers = await Promise.all(["a", "b", "c"].map((name) => send(node, "PATCH", path, { name }, etag)));
    assert.deepEqual(answers.map(({ status }) => status).sort(), [200, 412, 412]);
    const endpoint = (slug) => `/admin/projects/${project}/endpoints/${slug}`;
    const seen = (await send(node, "GET", endpoint("e"))).headers.etag;
    await must(send(node, "PUT", endpoint("other"), { model: "m" }));
    await must(send(node, "DELETE", endpoint("e"), undefined, seen));
    assert.equal((await send(node, "PUT", endpoint("e"), { model: "m" }, seen)).status, 412);
  },

  async "a used reference takes neither another amount nor another type"(world) {
    const pay = (node, type, amount_usd) =>
      send(node, "POST", `/admin/workspaces/ours/${type}`, { amount_usd, reference: "inv-1" });
    await until(async () => (await pay(world.nodes[0], "deposits", 100)).status === 200, "the workspace has an owner");
    for (const node of world.nodes) {
      assert.equal(outcome(await pay(node, "refunds", 100)), "409 already_exists");
      assert.equal(outcome(await pay(node, "deposits", 500)), "409 already_exists");
      assert.partialDeepStrictEqual(await must(pay(node, "deposits", 100)), { repeated: true, credited_usd: 100 });
    }
  },
};

export const suites = [
  { name: "stale writes", open: openAlone, tests },
  { name: "stale writes in a cluster", open: openTogether, tests },
];
