// With each issuer's recipe of the manual, a leaver loses everything at three nodes, under all ids and in all workspaces.
import assert from "node:assert/strict";
import { blocks, read } from "../docs/pages.mjs";
import { admin } from "../support/admin.mjs";
import { ask, must, outcome } from "../support/bounds_world.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { MASTER_KEY, eventually, run } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { SERVED, ownedKey, personalKey, settingsOf, use, useAs } from "../support/person_ids.mjs";
import { SCIM_TOKEN, create, setActive } from "../support/scim.mjs";

const BOUND_MS = 1000;
const groups = ["engineering", "platform"];

// The claims of each issuer's tokens for the person with this id and address, and what SCIM needs by the manual.
const RECIPES = {
  Keycloak: {
    claims: (sub, email) => ({ sub, email, email_verified: true, groups: groups.map((name) => `/${name}`) }),
  },
  "Entra ID": {
    claims: (oid, preferred_username) => ({
      ...{ aud: "CLIENT-ID", sub: `pairwise-${oid}`, oid, preferred_username },
      roles: ["engineer", "platform"],
    }),
    scim: { id_from: "externalId" },
  },
  Okta: { claims: (uid, sub) => ({ aud: "api://default", sub, uid, groups }), scim: { id_from: "externalId" } },
  Google: {
    claims: (sub, email) => ({
      ...{ aud: "CLIENT-ID.apps.googleusercontent.com", sub, email, email_verified: true },
      hd: "example.com",
    }),
    edit: (yaml) => yaml.replace("${GOOGLE_CLIENT_SECRET}", "secret").replace("email, value: ada@", "hd, value: "),
  },
  Cognito: { claims: (sub, email) => ({ aud: "CLIENT-ID", sub, email, "cognito:groups": groups }) },
};

const WAYS = {
  scim: (node, { user }) => setActive(node, user, false),
  route: (node, { id }) => must(admin(node, "POST", `/admin/people/${id}/offboard`)),
  async command(node, { address }) {
    const env = { TOLLGATE_URL: node.base, TOLLGATE_MASTER_KEY: MASTER_KEY };
    const { code, stderr } = await run(`${node.build}/tollgate`, ["people", "offboard", address], env);
    assert.equal(code, 0, stderr);
  },
};

async function employ(cluster, issuer, { claims }, name) {
  const [first, second, third] = cluster.nodes,
    address = `${name}@example.com`;
  const user = await create(first, { userName: `${name.toUpperCase()}@example.com`, externalId: `id-${name}` });
  const token = await issuer.token(claims(`id-${name}`, address));
  const keys = [
    await personalKey(second, token),
    await ownedKey(third, address),
    await ownedKey(third, `${name}@Example.com`, "other"),
  ];
  const standing = (node) =>
    Promise.all([
      ...[token, ...keys].map((key) => use(node, key)),
      useAs(node, address),
      ask(node, token, "GET", "/admin/me").then(outcome),
    ]);
  return { user, address, standing, id: (await must(ask(second, token, "GET", "/v1/me"))).user.id };
}

async function offboardAll(build, heading, recipe) {
  const issuer = await startIssuer(),
    [{ text }] = blocks(read("docs/sign-in.md").split(`\n### ${heading}\n`)[1]);
  const scim = JSON.stringify({ token: SCIM_TOKEN, ...recipe.scim });
  const yaml = (recipe.edit ?? String)(text.replace(/issuer: \S+/, `issuer: ${issuer.url}\n      scim: ${scim}`));
  await withCluster(build, { nodes: 3, config: (node) => `${settingsOf(node)}${yaml}\n` }, async (cluster) => {
    const stayer = await employ(cluster, issuer, recipe, "stayer");
    for (const [way, offboard] of Object.entries(WAYS)) {
      const leaver = await employ(cluster, issuer, recipe, way);
      for (const node of cluster.nodes) assert.deepEqual(await leaver.standing(node), Array(6).fill(SERVED));
      await offboard(cluster.nodes[0], leaver);
      const isOut = async (node) => (await leaver.standing(node)).every((each) => /^40[13] /.test(each));
      await Promise.all(cluster.nodes.map((node) => eventually(() => isOut(node), `${way} at ${node.name}`, BOUND_MS)));
      const { data } = await must(admin(cluster.nodes[1], "GET", `/admin/audit?object=${leaver.address}`));
      const actions = data.map(({ action }) => action);
      for (const action of [way === "scim" ? "scim_user.deactivate" : "person.offboard", "personal_key.delete"])
        assert.ok(actions.includes(action), `${action} is not among ${actions}`);
      assert.ok(!JSON.stringify(data).includes("stayer"));
    }
    assert.deepEqual(await stayer.standing(cluster.nodes[2]), Array(6).fill(SERVED));
  }).finally(issuer.close);
}

const tests = {
  "the manual has no other recipe"() {
    const [, recipes] = read("docs/sign-in.md").split("\n## Recipes\n");
    assert.deepEqual(recipes.match(/(?<=^### ).*/gm), Object.keys(RECIPES));
  },
};
for (const [heading, recipe] of Object.entries(RECIPES)) {
  tests[heading] = ({ build }) => offboardAll(build, heading, recipe);
  if (recipe.scim)
    tests[`${heading}, with SCIM's defaults`] = ({ build }) => offboardAll(build, heading, { ...recipe, scim: {} });
}

export const suites = [{ name: "leavers", open: (build) => ({ build, close() {} }), tests }];
