// Two workspaces with three teams, each with one of everything, for tests of bound admins and of personal keys.
// All that is not the team `red`'s has "sibling" in its name, and all outside its workspace `ours` has "foreign".
import assert from "node:assert/strict";
import { ownClock } from "../../faults/host.mjs";
import { admin, receiptOf } from "./admin.mjs";
import { open, send } from "./client.mjs";
import { openCluster } from "./cluster_world.mjs";
import { basicsOf, openGateway, yamlOf } from "./gateway.mjs";
import { chat, startMock } from "./harness.mjs";
import { openProjects } from "./http_project.mjs";
import { startIssuer } from "./issuers.mjs";

export const CHAT = "/v1/chat/completions";
const JSON_TYPE = { "content-type": "application/json" };
export const ask = (node, key, method, path, body, headers) =>
  send(node, method, path, { key, agent: false, body: JSON.stringify(body), headers: { ...JSON_TYPE, ...headers } });
export const outcome = ({ status, code }) => (code ? `${status} ${code}` : `${status}`);

export async function must(asked) {
  const { status, json, body } = await asked;
  assert.ok(status < 300, `${status} ${body}`);
  return json;
}

const TEAMS = { red: "ours", "sibling-team": "ours", "foreign-team": "foreign-space" };
const idOfKey = (team) => `people-of-${team}`;

export const issuersOf = ({ issuer }, more) => ({
  issuers: [
    {
      issuer: issuer.url,
      audience: "tollgate",
      keys: Object.keys(TEAMS).map((team) => ({ claim: "groups", value: team, key: idOfKey(team), personal_keys: 2 })),
      roles: [
        { claim: "groups", value: "red-leads", role: "admin", teams: ["red"] },
        { claim: "groups", value: "platform", role: "admin" },
      ],
      ...more,
    },
  ],
});

const settingsOf = (world) => ({
  telemetry: { metrics_token: "6f1c0d3a9b7e4f2a8c5d1e0b3a7f9c24" },
  lockout: { failures: 0 },
  providers: [
    {
      name: "mock",
      kind: "openai_compatible",
      base_url: `${world.mock.base}/v1`,
      credentials: [{ api_key: "upstream" }],
    },
  ],
  models: Object.entries({ m: "mock", n: "mock", stalled: "mock-stall-head" }).map(([id, upstream_model]) => ({
    id,
    provider: "mock",
    upstream_model,
    price: { input: 3, output: 7 },
  })),
  private_networks: { allow: ["127.0.0.1/32"] },
  workspaces: ["ours", "foreign-space"].map((id) => ({
    id,
    budget: { monthly_usd: 900 },
    users: { header: "x-user" },
    retention: { store_prompts: true },
    alerts: { webhook_url: `${world.mock.base}/hook-of-${id}` },
    tag_budgets: [{ tag: `of=${id}`, budget: { monthly_usd: 800 } }],
  })),
  teams: Object.entries(TEAMS).map(([id, workspace]) => ({ id, workspace, budget: { monthly_usd: 700 } })),
  keys: Object.entries(TEAMS).map(([team, workspace]) => ({
    name: idOfKey(team),
    secret: `secret-of-${idOfKey(team)}-0123456789`,
    workspace,
    team,
  })),
  identity: issuersOf(world),
});

// Resolves with the request's id, once its receipt is there.
export async function call(node, { secret, label, workspace }, model = "m") {
  const headers = {
    "x-user": `${label}-user`,
    "x-gateway-run": `${label}-run`,
    "x-gateway-tags": `of=${workspace},by=${label}`,
  };
  const { id } = await ask(node, secret, "POST", CHAT, chat(model, { max_tokens: 9 }), headers);
  await receiptOf(node, id);
  return id;
}

export const beginStalled = (node, key) =>
  open(node, "POST", CHAT, { key, agent: false, headers: JSON_TYPE }).end(
    JSON.stringify(chat("stalled", { max_tokens: 9, stream: true })),
  );

let made = 0;

// A fresh key, connection, project and so on of a team. Its call is made at the last node.
export async function furnish(world, team) {
  const node = world.nodes.at(-1),
    workspace = TEAMS[team],
    label = `${team}-${++made}`,
    budget = { monthly_usd: 600 };
  const shared = `${workspace}-${made}`,
    make = (path, body) => must(admin(node, "POST", `/admin/${path}`, body));
  const { id: key, secret } = await make("keys", { name: `${label}-key`, workspace, team, budget });
  const { id: connection } = await make("connections", {
    name: `${shared}-connection`,
    workspace,
    provider: "mock",
    api_key: "own-upstream",
    disabled: true,
  });
  const { id: project } = await make("projects", {
    id: `${shared}-project`,
    workspace,
    endpoints: [{ slug: "e", model: "m" }],
  });
  const { id: web } = await make("projects", {
    id: `${shared}-web`,
    workspace,
    kind: "http",
    routes: [{ name: "r", upstreams: [world.mock.base] }],
  });
  const { id: emptyTeam } = await make("teams", { id: `${shared}-empty`, workspace, budget });
  const { id: token } = await make("tokens", { name: `${label}-token`, role: "viewer", teams: [team] });
  const { id: personal } = await must(
    ask(node, await world.issuer.token({ sub: `${label}-person`, groups: [team] }), "POST", "/v1/me/keys", {
      name: `${label}-laptop`,
    }),
  );
  const things = { label, team, workspace, key, secret, connection, project, web, emptyTeam, token, personal };
  await must(admin(node, "POST", "/admin/budgets/reset", { scope: "key", id: key, window: "monthly" }));
  things.receipt = await call(node, things);
  for (const each of world.nodes) for (const model of ["n", "unknown"]) await call(each, things, model);
  return things;
}

export const tokenOf = async (world, bounds) =>
  (await must(admin(world.nodes[0], "POST", "/admin/tokens", { name: "lead", role: "admin", ...bounds }))).secret;

export const openAlone = (build) =>
  openProjects(build, async (world) => {
    Object.assign(world, { mock: await startMock(build), issuer: await startIssuer(), nodes: [world] });
    world.closers.push({ close: world.mock.stop }, world.issuer);
    return settingsOf(world);
  });

const configOf = (node, issuer) => yamlOf({ ...basicsOf(node), shards: 1, ...settingsOf({ mock: node.mock, issuer }) });

// `body(world, passDays)` gets a gateway of its own. passDays() restarts it so many days after today, and resolves with that day.
export async function withClock(build, body) {
  const clock = ownClock();
  assert.ok(clock.env, clock.why);
  const [mock, issuer] = [await startMock(build), await startIssuer()];
  const after = () => Promise.all([mock.stop(), issuer.close()]).finally(clock.close);
  const world = await openGateway(build, undefined, { env: clock.env, after });
  Object.assign(world, { mock, issuer, store: world.data, nodes: [world] });
  async function passDays(days) {
    await world.stop();
    clock.set(Math.round(days * 86400));
    await world.start(configOf(world, issuer));
    return new Date(Date.now() + days * 86400000).toISOString().slice(0, 10);
  }
  try {
    await passDays(0);
    await body(world, passDays);
  } finally {
    await world.close();
  }
}

export async function openTogether(build, nodes = 2) {
  const issuer = await startIssuer(),
    cluster = await openCluster(build, { nodes, config: (node) => configOf(node, issuer) });
  return { issuer, mock: cluster.mock, nodes: cluster.nodes, close: () => cluster.close().finally(issuer.close) };
}
