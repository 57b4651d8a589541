// The values of a project's headers reach every node, lie on no disk in plain, and go to no URL but their own.
import assert from "node:assert/strict";
import { send } from "../support/client.mjs";
import { PATIENCE_MS, openCluster } from "../support/cluster_world.mjs";
import { eventually, run } from "../support/harness.mjs";
import { startUpstream } from "../support/http_project.mjs";

const ALLOW = "private_networks: { allow: [127.0.0.1] }\n";
const route = (upstream, value, more) => ({
  routes: [{ name: "r", upstreams: [upstream.url], headers: value && { "X-Key": value }, ...more }],
});

async function ok(node, method, body) {
  const answer = await node.admin(method, "/admin/projects/api", body);
  assert.ok(answer.status < 300, JSON.stringify(answer.json));
  return answer.json;
}

// The header that the upstream gets from this node, or the status of a call that does not reach it.
async function sent(node, upstream) {
  upstream.seen = [];
  const { status } = await send(node, "GET", "/api/api/x");
  return upstream.seen.length ? upstream.seen[0].headers["x-key"] : status;
}

const comesTo = (node, upstream, wanted) =>
  eventually(async () => (await sent(node, upstream)) === wanted, `${wanted} at ${node.name}`, PATIENCE_MS);

async function restartWith(node, cluster) {
  await node.stop();
  Object.assign(node.options.cluster, cluster);
  await node.start();
}

const tests = {
  async "a value reaches a node with a key of its own, and outlasts a change there and a restart"({
    nodes: [a, b],
    first,
    folder,
  }) {
    await ok(a, "PUT", { kind: "http", ...route(first, "hidden-1") });
    await comesTo(b, first, "hidden-1");
    await ok(b, "PATCH", route(first, undefined, { timeout_ms: 50000 }));
    await ok(b, "PATCH", route(first, "hidden-2"));
    await comesTo(a, first, "hidden-2");
    await restartWith(a, {});
    await comesTo(a, first, "hidden-2");
    assert.equal((await run("grep", ["-rlF", "hidden-", folder])).stdout, "");
  },

  async "a value that a merge brings together with another URL is not sent"(cluster) {
    const {
      nodes: [a, b],
      first,
      second,
    } = cluster;
    await b.stop();
    await ok(a, "PATCH", route(second, "hidden-3"));
    await a.stop();
    b.options.cluster.enabled = false;
    await b.start();
    await ok(b, "PATCH", route(first, undefined, { timeout_ms: 40000 }));
    await Promise.all([a.start(), restartWith(b, { enabled: true })]);
    for (const node of [a, b]) await comesTo(node, first, 502);
    const { json } = await a.admin("POST", "/admin/projects/api/test");
    assert.match(json.upstreams[0].error, /values of its headers/);
    await ok(b, "PATCH", route(first, "hidden-4"));
    for (const node of [a, b]) await comesTo(node, first, "hidden-4");
  },

  async "a server's settings for its callers reach another node, which keeps the client's secret for its URL alone"({
    nodes: [a, b],
    first,
    second,
    folder,
  }) {
    const identity = { source: "user_oauth", client_id: "c", client_secret: "hidden-client", scope: "s" },
      target = "/admin/projects/tools";
    const server = { name: "s", url: first.url, caller_header: "X-User", forward_headers: ["X-Tenant"] };
    assert.equal((await a.admin("PUT", target, { kind: "mcp", servers: [{ ...server, identity }] })).status, 201);
    await eventually(async () => (await b.admin("GET", target)).status === 200, "the project", PATIENCE_MS);
    await eventually(
      async () => (await b.admin("PATCH", target, { servers: [server] })).status === 200,
      "its secret",
      PATIENCE_MS,
    );
    await restartWith(b, {});
    const [shown] = (await b.admin("PATCH", target, { servers: [server] })).json.servers;
    const unset = { resource: null, issuer: null };
    assert.deepEqual(shown, { ...shown, ...server, identity: { ...identity, ...unset, client_secret: "…" } });
    assert.equal(
      (await b.admin("PATCH", target, { servers: [{ ...server, url: second.url }] })).json.error.code,
      "secret_required",
    );
    assert.equal((await run("grep", ["-rlF", "hidden-", folder])).stdout, "");
  },

  async "headers that are removed, and a project that is deleted, leave no value behind"({ nodes: [a, b], first }) {
    await ok(a, "PATCH", route(first, null));
    await comesTo(b, first, undefined);
    assert.equal((await b.admin("PATCH", "/admin/projects/api", route(first, "…"))).json.error.code, "secret_required");
    await ok(b, "PATCH", route(first, "hidden-5"));
    await comesTo(a, first, "hidden-5");
    await ok(b, "DELETE");
    await comesTo(a, first, 404);
    assert.equal(
      (await a.admin("PUT", "/admin/projects/api", { kind: "http", ...route(first, "…") })).json.error.code,
      "secret_required",
    );
  },
};

async function open(build) {
  const [first, second] = [await startUpstream(), await startUpstream()];
  const cluster = await openCluster(build, { extra: ALLOW, nodes: [{}, { env: { TOLLGATE_KEK: "k".repeat(64) } }] });
  const close = cluster.close.bind(cluster);
  return Object.assign(cluster, {
    first,
    second,
    close: () => close().finally(() => [first, second].forEach((upstream) => upstream.close())),
  });
}

export const suites = [{ name: "cluster, projects", open, tests }];
