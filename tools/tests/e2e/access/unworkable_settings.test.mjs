// A change that cannot do what its admin means is refused, or loses the part that would do harm.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { CHAT, ask, must, openAlone, outcome } from "../support/bounds_world.mjs";
import { chat } from "../support/harness.mjs";

const say = async (world, secret, content) =>
  outcome(await ask(world, secret, "POST", CHAT, chat("m", { max_tokens: 9, messages: [{ role: "user", content }] })));
const newKey = (world, more) => must(admin(world, "POST", "/admin/keys", { name: "k", workspace: "ours", ...more }));

const tests = {
  async "a blank pattern refuses no prompt"(world) {
    const guardrails = { deny_patterns: [" ", "forbidden", "\t"] };
    const key = await newKey(world, { guardrails });
    assert.deepEqual(key.guardrails.deny_patterns, ["forbidden"]);
    await must(admin(world, "PATCH", "/admin/guardrails", { deny_patterns: [" "] }));
    await world.restart();
    assert.equal(await say(world, key.secret, "two words"), "200");
    assert.match(await say(world, key.secret, "a forbidden word"), /^422/);
    const custom = await admin(world, "PATCH", "/admin/guardrails", { pii_custom: [{ name: "gap", pattern: " " }] });
    assert.equal(outcome(custom), "400 invalid_value");
  },

  async "a top-up needs all its fields"(world) {
    await must(admin(world, "POST", "/admin/workspaces", { id: "paying" }));
    const whole = { threshold_usd: 5, amount_usd: 20, webhook_url: `${world.mock.base}/charge` };
    const set = (auto_reload) => admin(world, "PATCH", "/admin/workspaces/paying", { auto_reload });
    for (const field of Object.keys(whole)) {
      const { status, json } = await set({ ...whole, [field]: null });
      assert.deepEqual([status, json.error?.param], [400, `auto_reload.${field}`]);
    }
    for (const body of [whole, { amount_usd: 30 }, null]) await must(set(body));
  },

  async "a second rotation does not end the secret that the first has left working"(world) {
    const { id, secret } = await newKey(world);
    const rotate = (body) => admin(world, "POST", `/admin/keys/${id}/rotate`, body);
    await must(rotate({}));
    assert.equal(outcome(await rotate({})), "409 overlap_running");
    assert.equal(await say(world, secret, "Hello."), "200");
    await must(admin(world, "PATCH", `/admin/keys/${id}`, { previous_secret_until: null }));
    await must(rotate({}));
    await must(rotate({ overlap_seconds: 0 }));
    await must(rotate({}));
  },
};

export const suites = [{ name: "unworkable settings", open: openAlone, tests }];
