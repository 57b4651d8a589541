// People whom the last release kept under several ids become one, with all their spend and every block.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { must } from "../support/bounds_world.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { eventually } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import {
  BLOCKED,
  SERVED,
  SPENT,
  ownedKey,
  personOf,
  personalKey,
  settingsOf,
  spend,
  usd,
  use,
  useAs,
} from "../support/person_ids.mjs";
import { create, issuerOf, setActive } from "../support/scim.mjs";
import { lastRelease } from "./programs.mjs";

async function upgrade(build, nodes, replace) {
  const issuer = await startIssuer(),
    identity = { issuers: [issuerOf(issuer, { name_claim: "email" })] };
  const users = { budget: { monthly_usd: usd(6), models: [{ match: "m", monthly_usd: usd(5) }] } };
  const config = (node) => settingsOf(node, users, { teams: [{ id: "web" }, { id: "mobile" }], identity });
  const signIn = (name) => issuer.token({ sub: `id-${name}`, email: `${name}@example.com` });
  await withCluster(build, { nodes: 0, config }, async (cluster) => {
    for (let n = 0; n < nodes; n++) await Object.assign(await cluster.add(), { build: lastRelease(build) }).start();
    await cluster.joined();
    const [first, last] = [cluster.nodes[0], cluster.nodes.at(-1)],
      set = (id, body) => must(admin(first, "PATCH", `/admin/people/${id}`, body));
    const keys = {};
    for (const name of ["ada", "bo", "cy"]) keys[name] = await personalKey(first, await signIn(name));
    await spend(2, () => use(first, keys.ada));
    for (const name of ["ada@example.com", "Ada@example.com"]) await spend(1, () => useAs(last, name));
    await set("Bo@Example.com", { disabled: true });
    await setActive(first, await create(first, { userName: "cy@example.com" }), false);
    await set("Dee@example.com", { budget: { monthly_usd: usd(3) } });
    await set("DEE@example.com", { budget: { monthly_usd: usd(9) } });
    for (const name of ["Dee@example.com", "DEE@example.com"]) await spend(1, () => useAs(last, name));
    await set("Eve@example.com", { disabled: true });
    await set("Fay", { disabled: true });
    keys.eve = await ownedKey(first, "eve@example.com");
    await cluster.converged();
    for (const name of ["bo", "cy", "eve"]) assert.equal(await use(last, keys[name]), SERVED, "the fault is there");

    for (const node of cluster.nodes) {
      await replace(Object.assign(node, { build }));
      await cluster.joined();
    }
    const spent = async (node, id) => (await personOf(node, id)).windows.map(({ spent_usd }) => spent_usd);
    for (const node of cluster.nodes) {
      await eventually(async () => `${await spent(node, "id-ada")}` === `${[usd(4), usd(4)]}`, "Ada's sum", 15000);
      for (const name of ["bo", "cy", "eve"]) assert.equal(await use(node, keys[name]), BLOCKED, name);
      assert.deepEqual([await useAs(node, "Fay"), await useAs(node, "fay")], [BLOCKED, SERVED]);
    }
    assert.deepEqual([await use(first, keys.ada), await useAs(last, "ADA@example.com")], [SERVED, SPENT]);
    assert.deepEqual([await useAs(first, "dee@example.com"), await useAs(last, "DEE@example.com")], [SERVED, SPENT]);
  }).finally(issuer.close);
}

const restart = (node) => node.stop().then(() => node.start());

const tests = {
  "after a restart": ({ build }) => upgrade(build, 1, restart),
  "after an upgrade in place": ({ build }) => upgrade(build, 1, (node) => node.handOver()),
  "in a cluster, node by node": ({ build }) => upgrade(build, 2, restart),
};

export const suites = [{ name: "last release, double people", open: (build) => ({ build, close() {} }), tests }];
