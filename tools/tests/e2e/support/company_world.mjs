// A company whose people sign in to the teams `web`, `mobile` and `lab`, on one gateway or on three.
import assert from "node:assert/strict";
import fs from "node:fs";
import { admin } from "./admin.mjs";
import { openCluster } from "./cluster_world.mjs";
import { basicsOf, openGateway, yamlOf } from "./gateway.mjs";
import { startMock } from "./harness.mjs";
import { startIssuer } from "./issuers.mjs";

const WORKSPACES = { web: "default", mobile: "default", lab: "research" };

export const keyRule = (team) => ({
  claim: "groups",
  value: team,
  team,
  workspace: WORKSPACES[team],
  personal_keys: 3,
});
export const signIn = (world, sub, groups = ["web"]) =>
  world.issuer.token({ sub, groups, email: `${sub}@example.com` });

const configOf = (node, issuer, sections, rules) =>
  yamlOf({
    ...basicsOf(node),
    shards: 2,
    providers: [
      { name: "mock", kind: "openai_compatible", base_url: `${node.mock.base}/v1`, credentials: [{ api_key: "up" }] },
    ],
    models: [{ id: "m", provider: "mock", upstream_model: "mock", price: { input: 3, output: 7 } }],
    workspaces: [{ id: "research" }],
    teams: Object.entries(WORKSPACES).map(([id, workspace]) => ({ id, workspace })),
    identity: {
      issuers: [{ issuer: issuer.url, audience: "tollgate", keys: Object.keys(WORKSPACES).map(keyRule), ...rules }],
    },
    ...sections,
  });

// configure(sections, rules) reloads the file with other top-level sections and other members of the issuer.
export const openCompany = (build, options) =>
  openGateway(
    build,
    async (world) => {
      Object.assign(world, { mock: await startMock(build), issuer: await startIssuer(), nodes: [world] });
      world.closers.push({ close: world.mock.stop }, world.issuer);
      world.configure = async (sections, rules) => {
        fs.writeFileSync(world.file, configOf(world, world.issuer, sections, rules));
        const { status, text } = await admin(world, "POST", "/admin/reload");
        assert.equal(status, 200, text);
      };
      return configOf(world, world.issuer);
    },
    options,
  );

export async function openCompanyCluster(build, sections) {
  const issuer = await startIssuer(),
    cluster = await openCluster(build, { nodes: 3, config: (node) => configOf(node, issuer, sections) });
  return { issuer, cluster, nodes: cluster.nodes, close: () => cluster.close().finally(issuer.close) };
}
