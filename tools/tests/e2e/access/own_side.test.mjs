// What a developer meets of their personal key: its renewal, the warnings of its end, and their budget in the agent.
import assert from "node:assert/strict";
import { admin, receiptOf } from "../support/admin.mjs";
import {
  CHAT,
  ask,
  issuersOf,
  must,
  openAlone,
  openTogether,
  outcome,
  tokenOf,
  withClock,
} from "../support/bounds_world.mjs";
import { chat } from "../support/harness.mjs";

const KEYS = "/v1/me/keys",
  DAY_MS = 86400000;
const signIn = (world, sub, team = "red") =>
  world.issuer.token({ sub, groups: [team], exp: Math.floor((Date.now() + 99 * DAY_MS) / 1000) });
const create = (node, token) => must(ask(node, token, "POST", KEYS, { name: "laptop" }));
const renew = (node, token, { id }) => ask(node, token, "POST", `${KEYS}/${id}/renew`);
const use = (node, { secret }, more) => ask(node, secret, "POST", CHAT, chat("m", { max_tokens: 9, ...more }));
const teamOf = async (node, key) => (await receiptOf(node, (await use(node, key)).id)).team;
const statusLine = async (node, secret, headers) =>
  `${(await ask(node, secret, "GET", "/v1/me?format=text", undefined, headers)).body}`;

async function asCodex(node, secret, headers) {
  const answer = await ask(
    node,
    secret,
    "POST",
    "/v1/responses",
    { model: "m", input: "Hello", max_output_tokens: 16, stream: true },
    { "user-agent": "codex_cli_rs/0.177.3 (Debian 12.0.0; x86_64)", ...headers },
  );
  return [
    answer.status,
    ...["used-percent", "window-minutes", "reset-at"]
      .flatMap((name) => answer.headers[`x-codex-primary-${name}`] ?? [])
      .map(Number),
  ];
}

// Resolves with what it cost by the provider's tokens, which is some cents.
async function spend(node, key) {
  const { usage } = await must(use(node, key, { messages: [{ role: "user", content: "word ".repeat(20000) }] }));
  return (3 * usage.prompt_tokens + 7 * usage.completion_tokens) / 1e6;
}

function assertFinal(world, { status, headers, json }) {
  assert.deepEqual([status, headers["x-should-retry"]], [401, "false"]);
  assert.ok(json.error.message.includes(` http://127.0.0.1:${world.port}/ui/me `), json.error.message);
}

const tests = {
  "a key warns in its last three days, lives on when it is renewed, and then ends for good": ({ build }) =>
    withClock(build, async (world, passDays) => {
      const token = await signIn(world, "ada"),
        key = await create(world, token),
        other = await create(world, token);
      const warnings = async () =>
        (
          await Promise.all([
            use(world, key),
            use(world, key, { stream: true }),
            use(world, key, { model: "none" }),
            ask(world, key.secret, "GET", "/v1/models"),
          ])
        ).map(({ headers }) => Date.parse(headers["x-gateway-key-expires"]));
      await passDays(26.9);
      assert.deepEqual(await warnings(), Array(4).fill(NaN));
      await passDays(27.1);
      assert.deepEqual(await warnings(), Array(4).fill(Date.parse(key.expires_at)));
      assert.equal(
        await statusLine(world, key.secret),
        `No budget of your own | key expires in 3 days, renew it at http://127.0.0.1:${world.port}/ui/me\n`,
      );
      assert.equal((await must(renew(world, token, key))).secret, undefined);
      assert.deepEqual(await warnings(), Array(4).fill(NaN));
      await passDays(57);
      assert.equal(outcome(await use(world, key)), "200");
      assert.equal(outcome(await renew(world, token, other)), "409 key_not_renewable");
      assertFinal(world, await use(world, other));
    }),

  async "a renewal moves the key to the team of the sign-in, and is audited without the claims"(world) {
    const key = await create(world, await signIn(world, "bob")),
      lead = await tokenOf(world, { teams: ["red"] });
    await must(ask(world, lead, "GET", `/admin/personal-keys/${key.id}`));
    await must(renew(world, await world.issuer.token({ sub: "bob", groups: ["sibling-team", "a-private-club"] }), key));
    assert.equal(await teamOf(world, key), "sibling-team");
    assert.equal((await ask(world, lead, "GET", `/admin/personal-keys/${key.id}`)).status, 404);
    const audit = await admin(world, "GET", `/admin/audit?object=${key.id}`);
    assert.deepEqual(
      audit.json.data.map(({ action, actor }) => [action, actor.id]),
      [
        ["personal_key.renew", "bob"],
        ["personal_key.create", "bob"],
      ],
    );
    assert.doesNotMatch(`${audit.body}`, /a-private-club/);
  },

  async "a renewal needs the owner's token, a key that works and an enabled person"(world) {
    const token = await signIn(world, "cyd"),
      moved = await signIn(world, "cyd", "sibling-team"),
      key = await create(world, token);
    const tried = async (by) => outcome(await renew(world, by, key)),
      [red, sibling] = issuersOf(world).issuers[0].keys;
    assert.equal(await tried(key.secret), "403 personal_keys_off");
    assert.equal(await tried(await signIn(world, "eve")), "404 key_not_found");
    assert.equal(await tried(await signIn(world, "cyd", "foreign-team")), "409 key_not_renewable");
    await world.reload({ identity: issuersOf(world, { keys: [{ ...red, personal_keys: undefined }, sibling] }) });
    assert.deepEqual([await tried(token), await tried(moved)], ["403 personal_keys_off", "409 key_not_renewable"]);
    await world.reload({ identity: issuersOf(world) });
    await must(admin(world, "PATCH", "/admin/people/cyd?workspace=ours&team=red", { disabled: true }));
    assert.deepEqual([await tried(token), await tried(moved)], ["403 user_disabled", "409 key_not_renewable"]);
    await must(admin(world, "DELETE", `/admin/personal-keys/${key.id}`));
    assert.equal(await tried(moved), "404 key_not_found");
    assertFinal(world, await use(world, key));
  },

  async "a first rule with a disabled key keeps an unverified address from its owner's keys"(world) {
    const { id } = await must(admin(world, "POST", "/admin/keys", { name: "unverified", disabled: true }));
    const keys = [{ claim: "email_verified", value: "false", key: id }, ...issuersOf(world).issuers[0].keys];
    await world.reload({ identity: issuersOf(world, { user_claim: "email", user_prefix: "", keys }) });
    const [owner, other] = await Promise.all(
      [true, false].map((is) =>
        world.issuer.token({ sub: `${is}`, email: "a@example.com", email_verified: is, groups: ["red"] }),
      ),
    );
    const key = await create(world, owner);
    const answers = [
      await use(world, { secret: other }),
      await renew(world, other, key),
      await ask(world, other, "DELETE", `${KEYS}/${key.id}`),
      await use(world, key),
    ];
    await world.reload({ identity: issuersOf(world) });
    assert.deepEqual(
      answers.map(({ status }) => status),
      [401, 401, 401, 200],
    );
  },

  async "a revoked virtual key is not worth a retry, but an expired token is"(world) {
    const key = await must(admin(world, "POST", "/admin/keys", { name: "ended" }));
    await must(admin(world, "DELETE", `/admin/keys/${key.id}`));
    const answers = [await use(world, key), await use(world, { secret: await world.issuer.token({ exp: 1000 }) })];
    assert.deepEqual(
      answers.map(({ status, headers }) => [status, headers["x-should-retry"]]),
      [
        [401, "false"],
        [401, undefined],
      ],
    );
  },

  async "Codex and the status line get the fullest window of the person's budget, and nobody else does"(world) {
    const token = await signIn(world, "dan"),
      key = await create(world, token),
      now = new Date();
    const setBudget = (budget) => must(admin(world, "PATCH", "/admin/people/dan?workspace=ours", { budget }));
    assert.deepEqual(await asCodex(world, key.secret), [200]);
    await setBudget({ monthly_usd: 100 });
    const usd = await spend(world, key),
      monthly_usd = Number((usd / 0.402).toFixed(6)),
      cents = (amount) => (Math.floor(amount * 100) / 100).toFixed(2);
    await setBudget({ daily_usd: 50, monthly_usd });
    assert.equal(
      await statusLine(world, key.secret),
      `$${cents(usd)} of $${cents(monthly_usd)} monthly (40%) | key expires in 30 days\n`,
    );
    for (const secret of [key.secret, token])
      assert.deepEqual(await asCodex(world, secret), [
        200,
        40,
        43200,
        Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + 1) / 1000,
      ]);
    assert.deepEqual(await asCodex(world, key.secret, { "user-agent": "OpenAI/JS" }), [200]);

    const shared = await must(
      admin(world, "POST", "/admin/keys", { name: "shared", workspace: "ours", budget: { weekly_usd: 50 } }),
    );
    assert.deepEqual((await asCodex(world, shared.secret, { "x-user": "dan" })).slice(0, 3), [200, 0, 10080]);
    assert.equal(await statusLine(world, shared.secret, { "x-user": "dan" }), "No budget of your own\n");
    assert.equal(await statusLine(world, shared.secret), "$0.00 of $50.00 weekly (0%)\n");
    await setBudget({ daily_usd: 0 });
    assert.deepEqual((await asCodex(world, key.secret)).slice(0, 3), [402, 100, 1440]);
  },

  async "a caller who pays the provider is told of no budget"(world) {
    const { secret } = await must(admin(world, "POST", "/admin/keys", { name: "own", budget: { daily_usd: 5 } }));
    await world.reload({
      providers: [
        {
          name: "mock",
          kind: "openai",
          base_url: `${world.mock.base}/v1`,
          credentials: [{ api_key: "upstream" }, { name: "own", from_caller: true }],
        },
      ],
    });
    assert.equal((await asCodex(world, secret)).length, 4);
    assert.deepEqual(await asCodex(world, "sk-of-the-caller", { "x-gateway-key": secret }), [200]);
  },
};

export const suites = [
  { name: "a developer's side", open: openAlone, tests },
  {
    name: "a developer's side in a cluster",
    open: openTogether,
    tests: {
      async "a renewal reaches every node, and a revocation beside it wins"(world) {
        const [first, second] = world.nodes,
          token = await signIn(world, "ada"),
          key = await create(first, token);
        await must(renew(second, await signIn(world, "ada", "sibling-team"), key));
        assert.equal(await teamOf(first, key), "sibling-team");
        await Promise.all([must(ask(first, token, "DELETE", `${KEYS}/${key.id}`)), renew(second, token, key)]);
        for (const node of world.nodes) assertFinal(node, await use(node, key));
      },
    },
  },
];
