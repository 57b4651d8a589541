// What somebody sees of their own usage after a move between teams.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { CHAT, ask, must } from "../support/bounds_world.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { KEY, chat } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";

const TEAMS = Object.entries({ old: "default", new: "default", foreign: "other" });

async function open(build) {
  const issuer = await startIssuer();
  const keys = TEAMS.map(([team, workspace]) => ({ claim: "groups", value: team, team, workspace }));
  const extra = `workspaces: [{ id: default, users: { header: x-user } }, { id: other }]
teams: ${JSON.stringify(TEAMS.map(([id, workspace]) => ({ id, workspace })))}
identity: ${JSON.stringify({ issuers: [{ issuer: issuer.url, audience: "tollgate", keys }] })}
`;
  const cluster = await openCluster(build, { extra });
  return { issuer, nodes: cluster.nodes, close: () => cluster.close().finally(issuer.close) };
}

const tests = {
  async "a person sees their requests in both teams, and nobody else's"({ issuer, nodes }) {
    const signIn = (sub, team) => issuer.token({ sub, groups: [team] });
    const headers = { "x-gateway-run": "run", "x-user": "mover" };
    async function call(node, secret) {
      const { id } = await ask(node, secret, "POST", CHAT, chat("test/mock", { max_tokens: 5 }), headers);
      return (await receiptOf(node, id)).request_id;
    }
    const token = await signIn("mover", "new");
    const own = [];
    for (const node of nodes) {
      own.push(await call(node, await signIn("mover", "old")), await call(node, token));
      await call(node, await signIn("mover", "foreign"));
      await call(node, await signIn("colleague", "new"));
    }
    const read = (secret, route) => must(ask(nodes[0], secret, "GET", `/v1/me/${route}`, undefined, headers));
    assert.deepEqual((await read(token, "calls")).data.map(({ request_id }) => request_id).sort(), own.sort());
    for (const route of ["spend", "runs"]) assert.equal((await read(token, route)).total.requests, own.length, route);
    assert.deepEqual((await read(KEY, "calls")).data, [], "a key that only claims the name");
  },
};

export const suites = [{ name: "a move between teams", open, tests }];
