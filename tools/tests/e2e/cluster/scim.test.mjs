// A deactivation by SCIM ends everything of a person on three nodes.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { CHAT, ask, must, outcome } from "../support/bounds_world.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { chat, eventually, until } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { connect, startGuardedServer, startStrictIssuer } from "../support/oauth_server.mjs";
import { create, expect, issuerOf, scim, scimConfig, setActive } from "../support/scim.mjs";

const BLOCKED = "403 user_disabled",
  BOUND_MS = 5000;

async function open(build) {
  const [issuer, consents] = [await startIssuer(), await startStrictIssuer()],
    jira = await startGuardedServer(consents);
  const projects = [
    { id: "tools", kind: "mcp", servers: [{ name: "jira", url: jira.url, identity: { source: "user_oauth" } }] },
  ];
  const config = (node) =>
    scimConfig(node, [issuerOf(issuer)], { shards: 1, projects, private_networks: { allow: ["127.0.0.1/32"] } });
  const cluster = await openCluster(build, { nodes: 3, config });
  return {
    cluster,
    nodes: cluster.nodes,
    issuer,
    close: () => cluster.close().finally(() => [issuer, consents, jira].map((each) => each.close())),
  };
}

const use = async (node, key) => outcome(await ask(node, key, "POST", CHAT, chat("m", { max_tokens: 9 })));
const stream = (node, key) => ask(node, key, "POST", CHAT, chat("stalled", { max_tokens: 9, stream: true }));
const inFlight = (node, count) =>
  until(async () => (await must(admin(node, "GET", "/admin/calls"))).data.length === count, "the streams are open");
const isConnected = async (node, token) =>
  (await until(async () => (await ask(node, token, "GET", "/v1/me/accounts")).json.data, "the list"))[0].connected;

const tests = {
  async "within five seconds, keys, token, role, streams and accounts are dead everywhere, and after a crash"({
    cluster,
    nodes,
    issuer,
  }) {
    const user = await create(nodes[0], { userName: "Ada@example.com" });
    const token = await issuer.token({ sub: "ada@Example.com", groups: ["engineering", "platform"] });
    const personal = (await must(ask(nodes[1], token, "POST", "/v1/me/keys", { name: "laptop" }))).secret;
    const owned = (await must(admin(nodes[2], "POST", "/admin/keys", { name: "owned", user: "ada@example.com" })))
      .secret;
    await connect(nodes[0], token, "tools/jira", "ada");
    const standing = (node) =>
      Promise.all([
        use(node, token),
        use(node, personal),
        use(node, owned),
        ask(node, token, "GET", "/admin/me").then(outcome),
      ]);
    const DEAD = [BLOCKED, "401 invalid_api_key", "401 disabled_api_key", BLOCKED],
      streams = [];
    for (const node of nodes) {
      assert.deepEqual(await standing(node), ["200", "200", "200", "200"]);
      await until(() => isConnected(node, token), "the account is known");
      streams.push(
        ...[token, personal, owned].map((key) =>
          stream(node, key).then(({ status }) => assert.ok([401, 403].includes(status))),
        ),
      );
      await inFlight(node, 3);
      const receipts = await fetch(`${node.base}/admin/receipts/stream`, {
        headers: { authorization: `Bearer ${token}` },
      });
      assert.equal(receipts.status, 200);
      streams.push(receipts.text().catch(() => {}));
    }

    const began = performance.now();
    await setActive(nodes[1], user, false);
    await Promise.all(streams);
    for (const node of nodes)
      await eventually(async () => String(await standing(node)) === String(DEAD), `dead at ${node.name}`);
    const tookMs = performance.now() - began;
    console.log(`# everything was dead after ${Math.round(tookMs)} ms`);
    assert.ok(tookMs < BOUND_MS, `${tookMs} ms`);

    for (const node of nodes) await node.kill();
    for (const node of nodes) await node.start();
    await cluster.joined();
    for (const node of nodes) assert.deepEqual(await standing(node), DEAD);
    await setActive(nodes[2], user, true);
    await cluster.converged();
    for (const node of nodes) {
      await eventually(
        async () => String(await standing(node)) === String(["200", DEAD[1], "200", "200"]),
        `back at ${node.name}`,
      );
      assert.equal(await isConnected(node, token), false);
    }
  },

  async "a newcomer who takes an earlier name does not get its accounts"({ nodes: [node], issuer }) {
    const user = await create(node, { userName: "reused" }),
      token = await issuer.token({ sub: "reused" });
    await connect(node, token, "tools/jira", "reused");
    await expect(200, scim(node, "PUT", `Users/${user.id}`, { userName: "renamed" }));
    await until(() => isConnected(node, token), "the account is known");
    await create(node, { userName: "reused" });
    assert.equal(await isConnected(node, token), false);
  },

  async "two nodes that get the same new user make one"({ cluster, nodes }) {
    await Promise.all(nodes.map((node) => scim(node, "POST", "Users", { userName: "once" })));
    await cluster.converged();
    for (const node of nodes)
      assert.equal((await expect(200, scim(node, "GET", "Users?filter=userName+eq+once"))).totalResults, 1);
  },

  async "a stream that an upgrade has left in the old process ends too"({ nodes: [node], issuer }) {
    const user = await create(node, { userName: "Lingers" }),
      open = stream(node, await issuer.token({ sub: "lingers" }));
    await inFlight(node, 1);
    await node.handOver();
    await until(
      async () => (await scim(node, "PUT", `Users/${user.id}`, { ...user, active: false })).status === 200,
      "it is stored",
    );
    assert.equal(outcome(await open), BLOCKED);
  },
};

export const suites = [{ name: "SCIM in a cluster", open, tests }];
