// Keys that come from another gateway: their secret is given as a hash, and all their calls count for an owner.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { admin, receiptOf } from "../support/admin.mjs";
import { line, openBatchWorld, request } from "../support/batch_world.mjs";
import { CHAT, ask, must, outcome } from "../support/bounds_world.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { CALL_USD, OTHER, settingsOf, those, walk } from "../support/every_call.mjs";
import { KEY, MASTER_KEY, chat, run, until } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { newKey } from "../support/sockets.mjs";

const hashOf = (secret) => createHash("sha256").update(secret).digest("hex");
const make = (world, list, fields) => must(admin(world, "POST", `/admin/${list}`, { name: "any", ...fields }));
const setPerson = (world, id, fields) => must(admin(world, "PATCH", `/admin/people/${id}`, fields));
const get = (world, key, path) => must(ask(world, key, "GET", path));
const use = (world, key, headers) => ask(world, key, "POST", CHAT, chat("gpt", { max_tokens: 100 }), headers);
const importKey = (world, secret, by = MASTER_KEY) =>
  ask(world, by, "POST", "/admin/keys", { name: "imported", team: "staff", secret_sha256: hashOf(secret) });

const tests = {
  async "every kind of call counts for the owner, whomever it names"(world) {
    for (const workspace of ["default", "plain"]) {
      const { key, receipts } = await newKey(world, { user: "ann", workspace });
      const calls = await walk(world, key, workspace);
      assert.deepEqual(those(calls, false), []);
      assert.deepEqual([...new Set((await receipts(calls.length)).map(({ user }) => user))], ["ann"]);
      await setPerson(world, `ann?workspace=${workspace}`, { limits: { rph: 1 } });
      await use(world, key);
      assert.deepEqual(those(await walk(world, key, workspace), true), []);
    }
  },

  async "a declared key's batches count for its owner"({ build }) {
    const world = await openBatchWorld(build, { app: "user: ann, budget: { monthly_usd: 9 }" });
    try {
      const create = () => world.anthropic("app").messages.batches.create({ requests: [request("a")] });
      const [ours, theirs] = [await world.submit("app", [line("a", { user: "mallory" })]), await create()];
      for (const { id } of [ours, theirs]) world.provider.end(id);
      await world.openai("app").batches.retrieve(ours.id);
      await world.anthropic("app").messages.batches.retrieve(theirs.id);
      assert.deepEqual(
        (await world.booked("app")).map(({ user }) => user),
        ["ann", "ann"],
      );
      await setPerson(world, "ann", { budget: { monthly_usd: 0 } });
      await assert.rejects(create(), { status: 402 });
    } finally {
      await world.close();
    }
  },

  async "an owner's keys share one budget, which they see"(world) {
    const first = await make(world, "keys", {
      user: "bob",
      team: "thrifty",
      budget: { monthly_usd: 5 },
      limits: { tpm: 9000 },
    });
    const second = await make(world, "keys", { user: "bob", team: "thrifty", models: ["gpt"] });
    for (const { secret } of [first, second]) await receiptOf(world, (await use(world, secret)).id);
    await world.restart();
    assert.equal(outcome(await use(world, first.secret, OTHER)), "402 budget_exceeded");
    const me = await must(ask(world, first.secret, "GET", "/v1/me", undefined, OTHER));
    assert.deepEqual(
      [me.user.id, ...me.budgets.map((each) => `${each.scope} ${each.spent_usd}`)],
      ["bob", "key 0.1", "user 0.2"],
    );
    assert.match(`${(await ask(world, first.secret, "GET", "/v1/me?format=text")).body}`, /^\$0.20 of \$0.20 daily/);
    assert.equal((await get(world, await world.issuer.token({ sub: "bob" }), "/v1/me/spend")).total.spend_usd, 0.2);

    const infos = [
      [
        (await get(world, first.secret, "/key/info")).info,
        { user_id: "bob", spend: 0.1, max_budget: 5, budget_duration: "30d", tpm_limit: 9000, models: [] },
      ],
      [(await get(world, second.secret, "/key/info")).info, { spend: 0.1, max_budget: null, models: ["gpt"] }],
      [
        (await get(world, second.secret, "/user/info")).user_info,
        { spend: 0.2, max_budget: 0.2, budget_duration: "1d", rpm_limit: 50 },
      ],
    ];
    for (const [info, expected] of infos) assert.deepEqual(info, { ...info, ...expected });
    await must(admin(world, "PATCH", `/admin/keys/${first.id}`, { user: null }));
    assert.equal(outcome(await use(world, first.secret)), "200");
  },

  async "LiteLLM's two pages show nothing of others"(world) {
    const { secret, id } = await make(world, "keys", { user: "cyd" });
    for (const key of [secret, hashOf(secret), id])
      assert.equal((await get(world, secret, `/key/info?key=${key}`)).key, id);
    assert.equal(outcome(await ask(world, KEY, "GET", `/key/info?key=${id}`)), "404 key_not_found");
    assert.equal(outcome(await ask(world, secret, "GET", "/user/info?user_id=bob")), "404 person_not_found");
    assert.equal(
      outcome(await ask(world, KEY, "GET", "/user/info", undefined, { "x-user": "cyd" })),
      "404 person_not_found",
    );
    const [busy, idle] = await Promise.all(["busy", "idle"].map((sub) => world.issuer.token({ sub })));
    await receiptOf(world, (await use(world, busy)).id);
    for (const [token, usd] of [
      [busy, CALL_USD],
      [idle, 0],
    ]) {
      assert.equal((await get(world, token, "/key/info")).info.spend, usd);
      assert.equal((await get(world, token, "/user/info")).user_info.spend, usd);
    }
  },

  async "an owned key is no sign-in"(world) {
    const { secret } = await make(world, "keys", { user: "dee", team: "staff" });
    assert.equal(outcome(await ask(world, secret, "POST", "/v1/me/keys", { name: "a" })), "403 personal_keys_off");
    assert.equal(outcome(await ask(world, secret, "GET", "/v1/me/keys")), "403 personal_keys_off");
  },

  async "whoever may set a person's own budget may set an owner, or rotate or move such a key"(world) {
    for (const [token, ofOwner, ofHash] of [
      [{ role: "developer" }, "403 role_missing", "403 role_missing"],
      [{ role: "admin", teams: ["staff", "thrifty"] }, "403 out_of_bounds", "403 out_of_bounds"],
      [{ role: "admin", workspaces: ["default"] }, "done", "403 out_of_bounds"],
      [{ role: "admin" }, "done", "409 already_exists"],
    ]) {
      const { secret } = await make(world, "tokens", token);
      const asked = async (...rest) => outcome(await ask(world, secret, ...rest)).replace(/^20.$/, "done");
      const pathOf = async (user) => `/admin/keys/${(await make(world, "keys", { user, team: "staff" })).id}`;
      const owned = await pathOf("eli");
      assert.equal(await asked("PATCH", owned, { name: "renamed", user: "eli", disabled: true }), "done");
      for (const change of [
        ["PATCH", "/admin/people/eli", { budget: { daily_usd: 1 } }],
        ["POST", "/admin/keys", { name: "new", team: "staff", user: "eli" }],
        ["PATCH", await pathOf(null), { user: "eli" }],
        ["POST", `${owned}/rotate`, {}],
        ["PATCH", owned, { team: "thrifty" }],
        ["PATCH", owned, { user: "fay" }],
        ["PATCH", owned, { user: null }],
      ])
        assert.equal(await asked(...change), ofOwner, JSON.stringify([token, change]));
      assert.equal(await asked("DELETE", owned), "done");
      const revoked = await pathOf("eli");
      assert.equal(await asked("DELETE", revoked), "done");
      for (const patch of [{}, { user: "fay" }, { user: null }, { team: null }])
        assert.equal(await asked("PATCH", revoked, patch), "409 key_revoked");
      assert.equal(outcome(await importKey(world, KEY, secret)), ofHash);
    }
  },

  async "the commands set an owner, and offboard one who has never called"(world) {
    const user = "<b>gus</b> & co";
    async function tollgate(...args) {
      const done = await run(`${world.build}/tollgate`, args, {
        TOLLGATE_URL: world.base,
        TOLLGATE_MASTER_KEY: MASTER_KEY,
      });
      assert.equal(done.code, 0, done.stderr);
      return done.stdout;
    }
    const create = async (name) =>
      JSON.parse(await tollgate("keys", "create", "--name", name, "--user", user, "--json"));
    const [owned, freed] = [await create("owned"), await create("freed")];
    await tollgate("keys", "update", "freed", "--user", "null");
    assert.equal(JSON.parse(await tollgate("keys", "list", "--user", user, "--json")).id, owned.id);
    assert.ok((await tollgate("keys", "show", "owned")).includes(user));
    assert.match(await tollgate("people", "offboard", user), /Virtual keys of theirs revoked: 1\./);
    assert.equal(outcome(await use(world, owned.secret)), "401 revoked_api_key");
    assert.equal(outcome(await use(world, freed.secret)), "200");
  },

  async "a hash makes a key for an old secret, unless the gateway has ever known it"(world) {
    const key = await must(importKey(world, "sk-first"));
    assert.deepEqual([key.secret, key.secret_prefix], ["", null]);
    assert.equal((await receiptOf(world, (await use(world, "sk-first")).id)).key_id, key.id);
    const known = ["sk-first", "sk-revoked", KEY, MASTER_KEY, (await make(world, "tokens", { role: "viewer" })).secret];
    for (const overlap_seconds of [0, 0])
      known.push((await must(admin(world, "POST", `/admin/keys/${key.id}/rotate`, { overlap_seconds }))).secret);
    await must(admin(world, "DELETE", `/admin/keys/${(await must(importKey(world, "sk-revoked"))).id}`));
    const person = await world.issuer.token({ sub: "hal" });
    const personal = () => must(ask(world, person, "POST", "/v1/me/keys", { name: "laptop" }));
    for (const [list, { id, secret }] of [
      ["tokens", await make(world, "tokens", { role: "viewer" })],
      ["personal-keys", await personal()],
    ]) {
      await must(admin(world, "DELETE", `/admin/${list}/${id}`));
      known.push(secret);
    }
    known.push((await personal()).secret);
    for (const restarts of [false, true]) {
      if (restarts) await world.restart();
      for (const secret of known) assert.equal(outcome(await importKey(world, secret)), "409 already_exists", secret);
    }
    assert.ok(!`${(await admin(world, "GET", "/admin/audit")).body}`.includes(hashOf("sk-first")));
  },

  async "wrong hashes and owners are refused, and an import's lookups are not"(world) {
    const wrong = {
      secret_sha256: ["", "abc", "g".repeat(64), "0".repeat(64), 1, {}],
      user: ["", "a\nb", "a".repeat(129), 1],
    };
    for (const [name, values] of Object.entries(wrong))
      for (const value of values) {
        const { status, error } = await admin(world, "POST", "/admin/keys", { name: "a", [name]: value });
        assert.deepEqual([status, error?.param], [400, name], `${value}`);
      }
    const [{ id }, hash] = [await make(world, "keys"), { secret_sha256: hashOf("unknown") }];
    assert.equal(outcome(await admin(world, "PATCH", `/admin/keys/${id}`, hash)), "400 unknown_field");
    for (let n = 0; n < 40; n++) assert.equal((await admin(world, "POST", "/admin/keys/lookup", hash)).status, 404);
  },

  "each node of a cluster knows the hash and the owner, and shows the spend of all": ({ build }) =>
    withCluster(build, {}, async (cluster) => {
      const { nodes } = cluster;
      const fields = { name: "a", user: "ann", secret_sha256: hashOf("sk-old") };
      const call = (node) => ask(node, "sk-old", "POST", CHAT, chat("test/mock"));
      await make(nodes[0], "keys", fields);
      await cluster.converged();
      await until(async () => (await ask(nodes[1], "sk-old", "GET", "/v1/me")).status === 200, "the key arrives");
      assert.equal(outcome(await admin(nodes[1], "POST", "/admin/keys", fields)), "409 already_exists");
      const receipts = await Promise.all(nodes.map(async (node) => receiptOf(node, (await call(node)).id)));
      const usd = 2 * receipts[0].cost.total_usd;
      assert.ok(usd > 0);
      const unused = await make(nodes[1], "keys", { user: "ann" });
      for (const node of nodes) {
        assert.equal((await get(node, "sk-old", "/key/info")).info.spend, usd);
        assert.equal((await get(node, unused.secret, "/key/info")).info.spend, 0);
        assert.equal((await get(node, unused.secret, "/user/info")).user_info.spend, usd);
      }
      await setPerson(nodes[0], "ann", { budget: { daily_usd: 0 } });
      await until(async () => (await call(nodes[1])).status === 402, "the budget applies");
    }),
};

export const suites = [
  {
    name: "keys with an owner",
    open: (build) => openProjects(build, (world) => settingsOf(Object.assign(world, { build }))),
    tests,
  },
];
