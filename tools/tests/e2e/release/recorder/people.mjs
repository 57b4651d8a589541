// Writes what people have who sign in: their keys, their accounts and their names.
import assert from "node:assert/strict";
import { SCIM_TOKEN, entraUser, patchOf } from "../../support/scim.mjs";
import { ACCOUNT_TOKEN, signInAgent } from "../peers.mjs";
import { toolCall } from "./projects.mjs";
import { admin, call, refused, send, served } from "./requests.mjs";

// One personal key of two is revoked.
export async function writePersonalKeys(world, token) {
  const make = async (name) => (await send(world, { target: "/v1/me/keys", key: token, body: { name } })).body;
  const [kept, lost] = [await make("laptop"), await make("lost")];
  await admin(world, "DELETE", `personal-keys/${lost.id}`);
  await send(world, call(kept.secret));
  return [{ target: "/admin/personal-keys" }, served(call(kept.secret)), refused(call(lost.secret))];
}

// The peers are the MCP server's issuer only while the person connects, so that only the stored token can open the server.
export async function writeAccount(world, token) {
  const { url, documents } = world.peers,
    server = `${url}/accounts`;
  Object.assign(documents, {
    "/.well-known/oauth-protected-resource/accounts": { resource: server, authorization_servers: [url] },
    "/.well-known/oauth-authorization-server": {
      issuer: url,
      authorization_endpoint: `${url}/authorize`,
      token_endpoint: `${url}/token`,
      registration_endpoint: `${url}/register`,
    },
    "/register": { client_id: "gateway" },
    "/token": { access_token: ACCOUNT_TOKEN, refresh_token: "refresh-token", token_type: "Bearer", expires_in: 86400 },
  });
  await admin(world, "PUT", "projects/personal", {
    kind: "mcp",
    servers: [{ name: "wiki", url: server, identity: { source: "user_oauth" } }],
  });
  const link = await send(world, { method: "POST", target: "/v1/me/accounts/personal/wiki", key: token });
  const asked = new URL(link.body.authorize_url).searchParams,
    back = new URLSearchParams({ code: "code", state: asked.get("state") });
  await send(world, {
    target: `${new URL(asked.get("redirect_uri")).pathname}?${back}`,
    headers: { cookie: link.headers["set-cookie"].split(";")[0] },
  });
  assert.ok((await send(world, toolCall("personal", token))).body.result.content);
  return [{ target: "/v1/me/accounts", key: token }, toolCall("personal", token)];
}

// From release 0.5.0 on: the settings that lie in the second tables of teams and workspaces, and a renewed personal key.
export async function writePeopleKey(world) {
  await admin(world, "PATCH", "workspaces/campus", { alerts: { webhook_format: "text" } });
  await admin(world, "POST", "teams", {
    id: "fellows",
    workspace: "campus",
    people_key: {
      runs: { budget_usd: 50, max_calls: 20, max_minutes: 600, required: true },
      tags: { cost_center: "4100" },
      prompt_cache: "auto",
    },
    alerts: { webhook_url: `${world.peers.url}/alerts`, webhook_format: "teams" },
  });
  const token = await world.peers.tokenOf({ sub: "fay", name: "Fay Wray", groups: ["fellows"] });
  const inRun = (key) => ({ ...call(key), headers: { "x-gateway-run": "job-9" } });
  const { id, secret } = (await send(world, { target: "/v1/me/keys", key: token, body: { name: "desk" } })).body;
  await send(world, { method: "POST", target: `/v1/me/keys/${id}/renew`, key: token });
  await send(world, inRun(token));
  return [
    ...["teams/fellows", "workspaces/campus", "audit?action=personal_key.renew"].map((rest) => ({
      target: `/admin/${rest}`,
    })),
    served(inRun(secret)),
    { ...refused(call(token)), isMistake: true }, // it names no run
  ];
}

// The store notes in which team a person has signed in. The admin of another team, whose key claims that person, gets no name.
export async function writeNamed(world) {
  const { secret } = await admin(world, "POST", "keys", { name: "claiming", workspace: "campus", team: "lab" });
  await send(world, call(secret, "test/mock", { user: "fay" }));
  const questions = [];
  for (const team of ["fellows", "lab"]) {
    const lead = await admin(world, "POST", "tokens", { name: `${team}-viewer`, role: "viewer", teams: [team] });
    questions.push({ step: "the names that a report shows", key: lead.secret });
  }
  return questions;
}

// From release 0.7.0 on: the key of an agent's sign-in, for a team that its person chose. Only such a key gives way to the next.
export async function writeAgentKey(world) {
  const token = await world.peers.tokenOf({ sub: "hal", name: "Hal Ashby", groups: ["staff", "fellows"] });
  await send(world, { target: "/v1/me/keys", key: token, body: { name: "by hand" } }); // they may have two
  const secret = await signInAgent(world, token, "fellows");
  return [
    { ...refused(call(secret)), isMistake: true }, // the chosen team requires a run
    { step: "an agent signs in again", key: token, team: "fellows", earlier: secret },
  ];
}

// From release 0.7.0 on: a key whose maker was an admin who had signed in, and the record of an offboarding.
export async function writeMaker(world) {
  const key = await world.peers.tokenOf({ sub: "ivy", name: "Ivy Lee", groups: ["platform"] });
  await send(world, { target: "/admin/keys", key, body: { name: "made-by-ivy", workspace: "archive" } });
  await admin(world, "POST", "keys", { name: "leaving", workspace: "firm", user: "ned" });
  await admin(world, "POST", "people/ned/offboard?workspace=firm", {});
  return ["people?workspace=archive", "audit?action=person.offboard"].map((rest) => ({ target: `/admin/${rest}` }));
}

// From release 0.7.0 on: SCIM's users, of whom one is renamed, one inactive and one deleted. The inactive one owns a key.
export async function writeScimUsers(world) {
  const scim = (method, rest, body) => ({ method, target: `/scim/v2/Users${rest}`, key: SCIM_TOKEN, body });
  const change = ({ id }, value) => scim("PATCH", `/${id}`, patchOf({ op: "replace", value }));
  const create = async (name) => (await send(world, scim("POST", "", entraUser(name, `id-of-${name}`)))).body;
  const callAs = async (sub) => call(await world.peers.tokenOf({ sub, groups: ["staff"] }));
  const [renamed, inactive, deleted] = [await create("kim"), await create("lee"), await create("max")];
  const owned = call((await admin(world, "POST", "keys", { name: "of-lee", user: "lee" })).secret);
  await send(world, change(renamed, { userName: "kimberly" }));
  await send(world, change(inactive, { active: false }));
  await send(world, scim("DELETE", `/${deleted.id}`));
  return [
    { target: "/admin/audit?action=scim_user.deactivate" },
    { ...scim("GET", `/${renamed.id}`), only: ["body.userName", "body.externalId", "body.name", "body.emails"] },
    { ...scim("GET", ""), only: ["body.totalResults"] },
    served(await callAs("kimberly")),
    refused(await callAs("lee")),
    refused(await callAs("max")),
    refused(owned),
    { ...change(inactive, { active: true }), only: ["body.active"] },
    served(owned),
    { ...change(renamed, { active: false }), only: ["body.active"] },
    refused(await callAs("kim")),
  ];
}
