// Gateways at which people call under several ids. Each call costs one unit, so a budget is a count of calls.
import assert from "node:assert/strict";
import { admin } from "./admin.mjs";
import { CHAT, ask, must, outcome } from "./bounds_world.mjs";
import { basicsOf, yamlOf } from "./gateway.mjs";
import { chat } from "./harness.mjs";

export const FRONT_END = "front-end-secret-0123456789";
export const [SERVED, BLOCKED, SPENT] = ["200", "403 user_disabled", "402 budget_exceeded"];
export const usd = (calls) => calls / 1000;

export const settingsOf = (node, users, more) =>
  yamlOf({
    ...basicsOf(node),
    shards: 1,
    reservations: "worst_case",
    providers: [
      { name: "mock", kind: "openai_compatible", base_url: `${node.mock.base}/v1`, credentials: [{ api_key: "up" }] },
    ],
    models: [{ id: "m", provider: "mock", upstream_model: "mock", price: { input: 0, output: 1000 } }],
    workspaces: ["default", "other"].map((id) => ({ id, users: { header: "x-user", ...users } })),
    keys: [{ name: "front end", secret: FRONT_END }],
    lockout: { failures: 0 },
    ...more,
  });

export const use = async (node, key, headers) =>
  outcome(await ask(node, key, "POST", CHAT, chat("m", { max_tokens: 1 }), headers));
export const useAs = (node, name) => use(node, FRONT_END, { "x-user": name });

export async function spend(count, call) {
  for (let n = 0; n < count; n++) assert.equal(await call(), SERVED);
}

export const personalKey = async (node, token) =>
  (await must(ask(node, token, "POST", "/v1/me/keys", { name: "laptop" }))).secret;
export const ownedKey = async (node, user, workspace) =>
  (await must(admin(node, "POST", "/admin/keys", { name: "imported", user, workspace }))).secret;
export const personOf = (node, id) => must(admin(node, "GET", `/admin/people/${encodeURIComponent(id)}`));
export const idsOf = async (node, id) => (await personOf(node, id)).ids.map((each) => each.id);
