// Writes what people have who sign in: their keys, their accounts and their names.
import assert from "node:assert/strict";
import { ACCOUNT_TOKEN } from "../peers.mjs";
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
