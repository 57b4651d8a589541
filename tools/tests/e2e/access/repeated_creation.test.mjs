// A POST of the admin API that is repeated with its Idempotency-Key creates nothing more, and a stale write fails, at any node.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { fetchWhole } from "../support/client.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { api, fileOf } from "../support/edit_world.mjs";
import { MASTER_KEY } from "../support/harness.mjs";

const BODIES = {
  keys: { name: "k" },
  tokens: { name: "t", role: "viewer" },
  teams: { id: "t" },
  workspaces: { id: "w" },
  projects: { id: "p" },
  connections: { name: "c", provider: "p", api_key: "own-secret" },
};
const create = (node, kind, body, header, key = MASTER_KEY) =>
  fetchWhole(node, `/admin/${kind}`, body, { key, headers: { "idempotency-key": header, connection: "close" } });
const count = async (node, kind) => (await api(node, "GET", `/${kind}`)).data.length;

const tests = {
  async "each kind is made once, also after a change and a restart"(cluster) {
    const [first, second] = cluster.nodes,
      made = {};
    for (const [kind, body] of Object.entries(BODIES)) {
      const { status, json, text } = await create(first, kind, body, "once");
      assert.equal(status, 201, text);
      made[kind] = { id: json.id, hasSecret: "secret" in json, count: await count(first, kind) };
    }
    await api(second, "PATCH", `/keys/${made.keys.id}`, { name: "renamed" });
    await first.stop();
    await first.start();
    await cluster.joined();
    for (const node of [second, first])
      for (const [kind, { id, hasSecret, ...before }] of Object.entries(made)) {
        const again = await create(node, kind, BODIES[kind], "once"),
          other = await create(node, kind, { ...BODIES[kind], name: "other" }, "once");
        assert.deepEqual([again.status, again.text.includes(id)], [hasSecret ? 409 : 201, true], again.text);
        assert.deepEqual([other.status, other.code], [409, "idempotency_conflict"], other.text);
        assert.equal(await count(node, kind), before.count, kind);
      }
  },

  async "requests at the same moment make one key, and another header or admin makes another"({ nodes: [node] }) {
    const all = await Promise.all(Array.from({ length: 5 }, () => create(node, "keys", BODIES.keys, "race")));
    assert.deepEqual(all.map(({ status }) => status).sort(), [201, 409, 409, 409, 409]);
    const { secret } = await api(node, "POST", "/tokens", { name: "other", role: "admin" });
    assert.equal((await create(node, "keys", BODIES.keys, "race", secret)).status, 201);
    assert.equal((await create(node, "keys", BODIES.keys, "another")).status, 201);
    assert.equal((await create(node, "keys", BODIES.keys, "x".repeat(256))).status, 400);
  },

  async "a rotation is made once, at whichever node it is repeated"({ nodes }) {
    const { id } = (await create(nodes[0], "keys", BODIES.keys, "to rotate")).json;
    const rotate = (node, header) => create(node, `keys/${id}/rotate`, { overlap_seconds: 0 }, header);
    for (const [at, header] of ["first", "second"].entries()) {
      const { secret_prefix } = (await rotate(nodes[at], header)).json;
      for (const node of nodes) {
        const again = await rotate(node, header);
        assert.deepEqual([again.status, again.text.includes(id)], [409, true], again.text);
        assert.equal((await api(node, "GET", `/keys/${id}`)).secret_prefix, secret_prefix);
      }
    }
    assert.equal((await create(nodes[1], "keys", BODIES.keys, "to rotate")).status, 409);
  },

  async "of two writes with one ETag at two nodes, one succeeds"({ nodes }) {
    const { id } = await api(nodes[0], "POST", "/keys", { name: "raced" });
    const patch = (node, etag, body) =>
      fetchWhole(node, `/admin/keys/${id}`, body, { method: "PATCH", key: MASTER_KEY, headers: { "if-match": etag } });
    for (let round = 1; round <= 10; round++) {
      const { etag } = (await admin(nodes[0], "GET", `/admin/keys/${id}`)).headers;
      assert.equal((await patch(nodes[round % 2], etag, { limits: 1 })).status, 400);
      const both = await Promise.all(nodes.map((node, at) => patch(node, etag, { limits: { rpm: 2 * round + at } })));
      const statuses = both.map(({ status }) => status);
      assert.deepEqual(statuses.toSorted(), [200, 412]);
      for (const node of nodes)
        assert.equal((await api(node, "GET", `/keys/${id}`)).limits.rpm, 2 * round + statuses.indexOf(200));
    }
  },

  async "a refused request leaves its header free"({ nodes: [node] }) {
    assert.equal((await create(node, "keys", { name: "k", team: "late" }, "retry")).status, 400);
    await admin(node, "POST", "/admin/teams", { id: "late" });
    assert.equal((await create(node, "keys", { name: "k", team: "late" }, "retry")).status, 201);
  },
};

const open = (build) => openCluster(build, { nodes: 2, config: (node) => fileOf(node, node.mock.base, {}) });
export const suites = [{ name: "a repeated creation", open, tests }];
