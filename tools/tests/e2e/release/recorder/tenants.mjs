// Writes workspaces, teams, keys and tokens, with their settings.
import { createHash } from "node:crypto";
import { admin, call, refused, send, served } from "./requests.mjs";

export async function makeWorkspace(world) {
  await admin(world, "POST", "workspaces", {
    id: "acme",
    platform_fee_percent: 2,
    budget: { monthly_usd: 500 },
    tag_budgets: [{ tag: "job=nightly", budget: { daily_usd: 20 } }],
    retention: { store_prompts: true, store_responses: true },
  });
  await admin(world, "POST", "teams", { id: "search", workspace: "acme", limits: { rpm: 600 } });
  await admin(world, "POST", "workspaces/acme/deposits", { amount_usd: 10, reference: "inv-1", note: "first" });
  await admin(world, "POST", "workspaces/acme/refunds", { amount_usd: 0.5, reference: "ref-1" });
  return (
    await admin(world, "POST", "keys", { name: "app", workspace: "acme", team: "search", tags: { app: "search" } })
  ).secret;
}

export async function writeSettings(world) {
  const old = await admin(world, "POST", "keys", { name: "rotated" }),
    rotated = await admin(world, "POST", `keys/${old.id}/rotate`, {});
  const disabled = await admin(world, "POST", "keys", { name: "disabled" });
  const token = await admin(world, "POST", "tokens", { name: "viewer", role: "viewer" });
  const connection = await admin(world, "POST", "connections", {
    name: "ours",
    workspace: "acme",
    provider: "mock",
    api_key: "workspace-secret",
  });
  await admin(world, "PATCH", `keys/${disabled.id}`, { disabled: true });
  await admin(
    world,
    "DELETE",
    `keys/${(await admin(world, "GET", "keys")).data.find(({ name }) => name === "revoked").id}`,
  );
  await admin(world, "PATCH", "routing", { quality_threshold: 0.7 });
  await admin(world, "PATCH", "alerts", { workspace: "acme", threshold_percent: 70 });
  await admin(world, "POST", "deployments/disable", { deployment: "mock/primary/mock-tool" });
  return [
    served(call(old.secret)),
    served(call(rotated.secret)),
    refused(call(disabled.secret)),
    refused(call("revoked-key")),
    refused(call("demo-key", "test/disabled")),
    { target: "/admin/teams", key: token.secret },
    refused({ target: "/admin/audit", key: token.secret }),
    { target: `/admin/connections/${connection.id}/test`, body: {}, only: ["body.ok"] },
    { target: "/admin/workspaces/acme/deposits", body: { amount_usd: 10, reference: "inv-1", note: "first" } },
  ];
}

export async function writeBounds(world) {
  await admin(world, "PATCH", "workspaces/acme", { display_name: "Acme & Co." });
  await admin(world, "PATCH", "teams/search", { display_name: "Search" });
  const { secret: key } = await admin(world, "POST", "tokens", { name: "lead", role: "admin", teams: ["search"] });
  return [
    { target: "/admin/me", key, only: ["body.bounds"] },
    ...["teams", "spend?by=team"].map((rest) => ({ target: `/admin/${rest}`, key })),
  ];
}

// From release 0.4.0 on: a team's models, users and alerts, a key that its admin made, people's own settings, and a run's unaccounted money.
export async function writeTeam(world) {
  await admin(world, "POST", "workspaces", {
    id: "campus",
    users: { from_body: true },
    retention: { client_addresses: false },
  });
  await admin(world, "POST", "teams", {
    id: "lab",
    workspace: "campus",
    models: ["test/mock", "own/*"],
    users: { budget: { monthly_usd: 3 } },
    alerts: { webhook_url: `${world.peers.url}/alerts` },
  });
  await admin(world, "POST", "workspaces/campus/deposits", { amount_usd: 1 });
  const lead = await admin(world, "POST", "tokens", { name: "lab-lead", role: "admin", teams: ["lab"] });
  const made = {
    name: "made-by-lead",
    workspace: "campus",
    team: "lab",
    queue_weight: 2,
    runs: { max_calls: 5, budget_usd: 1 },
  };
  const { id, secret: key } = (await send(world, { target: "/admin/keys", key: lead.secret, body: made })).body;
  const as = (user) => ({
    ...call(key, "test/mock", { user }),
    headers: { "user-agent": "claude-cli/2.1.0 (external, cli)" },
  });
  for (const user of ["cy", "dee", "eve"]) await send(world, as(user));
  await admin(world, "PATCH", "people/cy?team=lab", {
    budget: { monthly_usd: 7 },
    limits: { rpm: 50 },
    until: "2026-12-20T00:00:00Z",
  });
  await admin(world, "PATCH", "people/dee?workspace=campus", { disabled: true });
  await admin(world, "PATCH", "people/eve?workspace=campus", { budget: { monthly_usd: 0 } });
  await send(world, { ...call(key, "own/unmetered", { max_tokens: 500 }), headers: { "x-gateway-run": "job-8" } });
  return [
    ...["teams/lab", `keys/${id}`, "people/cy?team=lab", "people/dee?workspace=campus"].map((rest) => ({
      target: `/admin/${rest}`,
    })),
    { target: "/admin/spend?by=run" },
    served(as("cy")),
    refused(as("dee")),
    refused(as("eve")),
    refused(call(key, "test/best")),
  ];
}

// From release 0.6.0 on: keys with an owner, of whom one is disabled, and a key that was imported by its hash.
export async function writeOwners(world) {
  const make = (name, more) => admin(world, "POST", "keys", { name, workspace: "campus", team: "lab", ...more });
  const budget = { monthly_usd: 2, reserve_output_tokens: 2000 },
    secret_sha256 = createHash("sha256").update("sk-imported").digest("hex");
  const owned = await make("owned", { user: "gil", budget }),
    blocked = await make("blocked", { user: "dee" }),
    revoked = await make("gone", { user: "gil" });
  await make("imported", { secret_sha256 });
  await admin(world, "DELETE", `keys/${revoked.id}`);
  await send(world, call(owned.secret));
  return [
    ...[owned, revoked].map(({ id }) => ({ target: `/admin/keys/${id}` })),
    { target: "/v1/me", key: owned.secret, only: ["body.user.id"] },
    served(call(owned.secret)),
    served(call("sk-imported")),
    refused(call(blocked.secret)),
    refused(call(revoked.secret)),
  ];
}

// From release 0.7.0 on: a team's policy, people's budgets by model, what they do not inherit, and what returns after `until`.
export async function writePolicies(world) {
  const models = (monthly_usd) => [{ match: "test/*", monthly_usd }];
  await admin(world, "POST", "workspaces", {
    id: "firm",
    users: { from_body: true, budget: { daily_usd: 2, models: models(1) }, limits: { rpm: 100 } },
  });
  await admin(world, "POST", "teams", {
    id: "legal",
    workspace: "firm",
    tags: { cost_center: "4200" },
    guardrails: { deny_patterns: ["privileged"] },
    routing: { blocked_models: ["test/best"] },
    agents: { claude_code: { model: "test/mock" } },
    users: { budget: { monthly_usd: 3, models: models(2), unlimited: ["daily_usd"] }, limits: { unlimited: ["rpm"] } },
  });
  const { id, secret: key } = await admin(world, "POST", "keys", {
    name: "counsel",
    workspace: "firm",
    team: "legal",
    retention: { kept_bytes: 1000000 },
    budget: { monthly_usd: 5, reserve_output_tokens: 1024 },
  });
  await admin(world, "PATCH", "people/ida?workspace=firm", { budget: { models: models(0) } });
  await admin(world, "PATCH", "people/jo?team=legal", { budget: { models: models(3), unlimited: ["monthly_usd"] } });
  await admin(world, "PATCH", "people/jo?team=legal", { budget: { models: models(4) }, until: "2026-12-20T00:00:00Z" });
  const as = (user) => call(key, "test/mock", { user });
  await send(world, as("jo"));
  return [
    ...["workspaces/firm", "teams/legal", `keys/${id}`, "people/ida?workspace=firm", "people/jo?team=legal"].map(
      (rest) => ({ target: `/admin/${rest}` }),
    ),
    served(as("jo")),
    refused(as("ida")),
    refused(call(key, "test/best")),
    refused(call(key, "test/mock", { messages: [{ role: "user", content: "It is privileged." }] })),
  ];
}
