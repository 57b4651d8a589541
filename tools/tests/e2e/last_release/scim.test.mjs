// SCIM's users in a cluster of which one node still runs the last release, and so has no SCIM in its file.
import assert from "node:assert/strict";
import { CHAT, ask, must, outcome } from "../support/bounds_world.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { chat, eventually } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { create, expect, issuerOf, scim, scimConfig, setActive } from "../support/scim.mjs";
import { lastRelease } from "./programs.mjs";

const use = async (node, key) => outcome(await ask(node, key, "POST", CHAT, chat("m", { max_tokens: 9 })));

async function open(build) {
  const release = lastRelease(build),
    issuer = await startIssuer();
  const config = (node) =>
    scimConfig(node, [issuerOf(issuer, node.build === release ? { scim: undefined } : {})], { shards: 1 });
  const cluster = await openCluster(build, { nodes: 1, config });
  await Object.assign(await cluster.add(), { build: release }).start();
  await cluster.joined();
  return { build, cluster, issuer, close: () => cluster.close().finally(() => issuer.close()) };
}

const tests = {
  async "the last release ends a leaver's keys, keeps the user, and blocks them once it is upgraded"({
    build,
    cluster,
    issuer,
  }) {
    const [first, old] = cluster.nodes,
      token = await issuer.token({ sub: "ada" });
    const { secret } = await must(ask(old, token, "POST", "/v1/me/keys", { name: "laptop" }));
    await cluster.converged();
    const user = await setActive(first, await create(first, { userName: "ada" }), false);
    await eventually(async () => (await use(old, secret)).startsWith("401"), "the key is revoked");
    await cluster.converged();
    await old.stop();
    await old.start();
    await cluster.joined();
    assert.equal((await old.status()).objects.unreadable, 0);
    await old.stop();
    await first.stop(); // so the user can only come from what the old node has kept
    await Object.assign(old, { build }).start();
    await eventually(
      async () => (await scim(old, "GET", `Users/${user.id}`)).status === 200,
      "the user is there",
      60000,
    );
    assert.deepEqual(
      [(await expect(200, scim(old, "GET", `Users/${user.id}`))).active, await use(old, token)],
      [false, "403 user_disabled"],
    );
    await first.start();
  },
};

export const suites = [{ name: "last release, SCIM", open, tests }];
