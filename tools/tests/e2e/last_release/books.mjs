// The work that the programs do in turns on the same data, and the books that judge it. They hold only what clients were told, and what
// the provider has counted.
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { signInAgent } from "../release/peers.mjs";
import { assertKept } from "../release/recordings.mjs";
import { tokensOf } from "../support/cluster_money.mjs";
import { CHAT, DONE, call, expectReceiptsOnce } from "../support/generations.mjs";
import { MASTER_KEY, chat, until } from "../support/harness.mjs";
import { SCIM_TOKEN, create, setActive } from "../support/scim.mjs";
import { makeObjects } from "./objects.mjs";
import { NOON_MS } from "./programs.mjs";

const workspace = "acme",
  team = "lab",
  CUT_TOKENS = 150;

// The last release sets these once, so that no later turn repairs them.
const SET_ONCE = {
  [`teams/${team}`]: {
    people_key: {
      runs: { budget_usd: 50, max_calls: 2000, max_minutes: 600, required: true },
      tags: { cost_center: "4100" },
      prompt_cache: "auto",
    },
    alerts: { webhook_format: "teams" },
    tags: { division: "research" },
    guardrails: { deny_patterns: ["privileged"] },
    routing: { blocked_models: ["till/reader"] },
    agents: { claude_code: { model: "till/own" } },
    users: { budget: { models: [{ match: "till/free", monthly_usd: 0 }], unlimited: ["daily_usd"] } },
  },
  [`people/raised?team=${team}`]: { budget: { models: [{ match: "till/free", monthly_usd: 5 }] } },
  [`workspaces/${workspace}`]: { alerts: { webhook_format: "text" } },
};

// The section of the configuration by which people sign in to the team, and SCIM offboards them.
export const identityOf = ({ url }) => ({
  issuers: [
    {
      issuer: url,
      audience: "tollgate",
      keys: [{ claim: "groups", value: "engineering", workspace, team, personal_keys: 1 }],
      scim: { token: SCIM_TOKEN },
    },
  ],
});

const adminAt =
  (node, key = MASTER_KEY) =>
  async (method, rest, body) => {
    const { status, text, json } = await call(node.base, `/admin/${rest}`, body, { key, method });
    assert.ok(status < 300, `${node.name}: ${method} ${rest}: ${status} ${text}`);
    return json;
  };

export class Books {
  turns = [];
  answered = new Map(); // a request's id -> the tokens that its client was told
  balanceTokens = 0;
  cutCalls = 0;

  constructor(provider, issuer) {
    this.provider = provider;
    this.issuer = issuer;
  }

  async open(node) {
    const admin = adminAt(node);
    await admin("POST", "workspaces", { id: workspace, users: { from_body: true }, budget: { monthly_usd: 1000 } });
    await admin("POST", "teams", { id: team, workspace });
    for (const [target, settings] of Object.entries(SET_ONCE)) await admin("PATCH", target, settings);
    this.objects = await makeObjects(admin, { provider: "till", model: "till/own" });
  }

  // No two calls cost the same, so that one which is lost and one which counts twice cannot cancel out.
  async #spend(node, key, target, bodyOf) {
    const body = bodyOf(10 + this.answered.size),
      { status, id, text, json } = await call(node.base, target, body, { key });
    assert.ok(status === 200 && (!body.stream || DONE.test(text)), `${node.name}: ${status} ${text}`);
    this.answered.set(id, Number(text.match(/"(?:completion|output)_tokens":(\d+)/)[1]));
    if (body.model === "till/hosted") this.balanceTokens -= this.answered.get(id);
    return json;
  }

  // SCIM sends the person, and then their agent signs in.
  async #makeMember(node, userName) {
    const user = await create(node, { userName });
    const token = await this.issuer.token({ sub: userName, exp: NOON_MS / 1000 + 3600 });
    return { user, token, agentKey: await signInAgent(node, token, team) };
  }

  // Each turn spends with all keys so far, and takes away some of the access that the turn before has given.
  async work(node) {
    const admin = adminAt(node),
      number = this.turns.length,
      name = `turn-${number}`,
      before = this.turns.at(-1);
    const token = await admin("POST", "tokens", { name, role: "admin", teams: [team] });
    const makeKey = () =>
      adminAt(node, token.secret)("POST", "keys", { name, workspace, team, budget: { monthly_usd: 100 } });
    const turn = { name, token, key: (await makeKey()).secret, briefKey: await makeKey() };
    turn.ownedKey = await admin("POST", "keys", { name: `${name}-owned`, workspace, team, user: name });
    turn.member = await this.#makeMember(node, `${name}-member`);
    this.turns.push(turn);
    // Only the last deposit is new, as the references tell.
    for (const { name: reference } of this.turns)
      await admin("POST", `workspaces/${workspace}/deposits`, { amount_usd: 10, reference });
    this.balanceTokens += tokensOf(10);
    if (before) {
      await admin("DELETE", `keys/${before.briefKey.id}`);
      await admin("DELETE", `tokens/${before.token.id}`);
      await admin("PATCH", `people/${before.name}?workspace=${workspace}`, { disabled: true });
      await setActive(node, before.member.user, false);
    }
    await this.#changeObjects(node, number);
    turn.response = await this.#spend(node, turn.key, "/v1/responses", (max_output_tokens) => ({
      model: "till/own",
      input: name,
      max_output_tokens,
    }));
    await this.#spend(node, turn.briefKey.secret, CHAT, (max_tokens) =>
      chat("till/own", { max_tokens, user: name, stream: true, stream_options: { include_usage: true } }),
    );
    for (const { key } of this.turns)
      await this.#spend(node, key, "/v1/messages", (max_tokens) => chat("till/hosted", { max_tokens }));
  }

  async #changeObjects(node, number) {
    for (const { target, change } of Object.values(this.objects)) await adminAt(node)("PATCH", target, change(number));
    for (const target of Object.keys(SET_ONCE)) {
      const patch = target.startsWith("people")
        ? { limits: { rpm: 100 + number } }
        : { display_name: `Turn ${number}` };
      await adminAt(node)("PATCH", target, patch);
    }
  }

  // The provider bills the call, but its client is told nothing. Its receipt is free, since no output had come.
  async killDuringCall(node) {
    this.provider.holdFrom = this.provider.calls;
    const cut = assert.rejects(
      call(node.base, CHAT, chat("till/own", { max_tokens: CUT_TOKENS }), { key: this.turns[0].key }),
    );
    await until(() => this.provider.held.length, "the provider has the call");
    await node.kill();
    await cut;
    this.provider.release();
    this.cutCalls++;
  }

  // Sums may follow a moment after the calls, so they are asked for again. The last difference is the error.
  async #expectMoney(node) {
    const get = (rest) => adminAt(node)("GET", rest),
      billed = this.provider.billedTokens - this.cutCalls * CUT_TOKENS;
    const wanted = {
      receipts: this.answered,
      spend: billed,
      budget: billed,
      interrupted: this.cutCalls,
      unaccounted: 0,
      balance: this.balanceTokens,
    };
    let shown;
    await until(async () => {
      const budget = (await get("budgets")).data.find(({ id }) => id === workspace),
        paid = (await get("receipts?limit=1000")).data.filter(({ cost }) => cost?.total_usd);
      shown = {
        receipts: new Map(paid.map(({ request_id, cost }) => [request_id, tokensOf(cost.total_usd)])),
        spend: tokensOf((await get("spend?by=key")).total.spend_usd),
        budget: tokensOf(budget.spent_usd),
        interrupted: (await get("receipts?error_code=interrupted")).data.length,
        unaccounted: tokensOf(budget.unaccounted_usd),
        balance: tokensOf((await get(`workspaces/${workspace}/balance`)).balance_usd),
      };
      return isDeepStrictEqual(shown, wanted);
    }, "the money is whole").catch((error) => assert.deepEqual(shown ?? error, wanted));
    await expectReceiptsOnce(node.base, [...this.answered.keys()]);
  }

  async #expectAccess(node) {
    const statusOf = async (key, target, body) => (await call(node.base, target, body, { key })).status;
    for (const turn of this.turns) {
      const { name, key, briefKey, token, member } = turn,
        isEnded = turn !== this.turns.at(-1);
      assert.equal(await statusOf(briefKey.secret, "/v1/models"), isEnded ? 401 : 200, `the key of ${name}`);
      assert.equal(await statusOf(token.secret, "/admin/keys"), isEnded ? 401 : 200, `the token of ${name}`);
      assert.equal(await statusOf(member.agentKey, "/v1/models"), isEnded ? 401 : 200, `the agent of ${name}`);
      if (!isEnded) continue;
      assert.equal(await statusOf(member.token, CHAT, chat("till/own")), 403, `the member of ${name}`);
      assert.equal(await statusOf(key, CHAT, chat("till/own", { user: name })), 403, `the person of ${name}`);
      assert.equal(await statusOf(turn.ownedKey.secret, CHAT, chat("till/own")), 403, `the owned key of ${name}`);
    }
    for (const [policy, body, status] of [
      ["guardrails", chat("till/own", { messages: [{ role: "user", content: "It is privileged." }] }), 422],
      ["routing", chat("till/reader"), 403],
      ["model budget", chat("till/free", { user: "anybody" }), 402],
    ])
      assert.equal(await statusOf(this.turns[0].key, CHAT, body), status, `the team's ${policy}`);
  }

  async #expectStored(node) {
    const expectShown = async ({ target }, settings) =>
      assertKept(await adminAt(node)("GET", target), settings, target);
    for (const object of Object.values(this.objects)) await expectShown(object, object.change(this.turns.length - 1));
    for (const [target, settings] of Object.entries(SET_ONCE)) await expectShown({ target }, settings);
    for (const { key, response } of this.turns)
      assertKept(
        (await call(node.base, `/v1/responses/${response.id}`, undefined, { key })).json.output,
        response.output,
        response.id,
      );
  }

  async expectWhole(node) {
    try {
      await this.#expectAccess(node);
      await this.#expectMoney(node);
      await this.#expectStored(node);
    } catch (error) {
      error.stack = `at ${node.name} of ${node.build}, after ${this.turns.length} turns: ${error.stack}`;
      throw error;
    }
  }
}
