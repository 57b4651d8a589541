// SCIM's users in a cluster of which one node still runs the last release.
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
  const config = (node) => scimConfig(node, [issuerOf(issuer)], { shards: 1 });
  const cluster = await openCluster(build, { nodes: 1, config });
  await Object.assign(await cluster.add(), { build: release }).start();
  await cluster.joined();
  return { build, cluster, issuer, close: () => cluster.close().finally(() => issuer.close()) };
}

const tests = {
  async "a leaver at either program is blocked at the other, and stays so after the upgrade"({
    build,
    cluster,
    issuer,
  }) {
    const [first, old] = cluster.nodes,
      leavers = [];
    for (const [from, to] of [cluster.nodes, [old, first]]) {
      const userName = `leaver-at-${from.name}`,
        token = await issuer.token({ sub: userName });
      const { secret } = await must(ask(to, token, "POST", "/v1/me/keys", { name: "laptop" }));
      const user = await create(to, { userName });
      await cluster.converged();
      await setActive(from, user, false);
      await eventually(async () => (await use(to, secret)).startsWith("401"), "the key is revoked");
      await cluster.converged();
      assert.equal(await use(to, token), "403 user_disabled");
      leavers.push({ user, token });
    }
    await old.stop();
    await old.start();
    await cluster.joined();
    assert.equal((await old.status()).objects.unreadable, 0);
    await old.stop();
    await first.stop(); // so the users can only come from what the old node has kept
    await Object.assign(old, { build }).start();
    for (const { user, token } of leavers) {
      const shown = () => scim(old, "GET", `Users/${user.id}`);
      await eventually(async () => (await shown()).status === 200, "the user is there", 60000);
      assert.deepEqual([(await expect(200, shown())).active, await use(old, token)], [false, "403 user_disabled"]);
    }
    await first.start();
  },
};

export const suites = [{ name: "last release, SCIM", open, tests }];
