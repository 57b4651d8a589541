// An agent's sign-in by the device flow, on one node and across three.
import assert from "node:assert/strict";
import { modelFor } from "../../../dashboard/src/lib/agents.ts";
import { ownClock } from "../../faults/host.mjs";
import { admin, receiptOf } from "../support/admin.mjs";
import { CHAT, ask, must, outcome } from "../support/bounds_world.mjs";
import { send } from "../support/client.mjs";
import { keyRule, openCompany, openCompanyCluster, signIn } from "../support/company_world.mjs";
import { MASTER_KEY, chat, eventually, run } from "../support/harness.mjs";

const grant_type = "urn:ietf:params:oauth:grant-type:device_code",
  PUBLIC = "https://gateway.example";

// `from` is one of this machine's loopback addresses.
const form = (node, path, fields, from) =>
  send(node, "POST", `/oauth/${path}`, {
    key: null,
    agent: false,
    localAddress: from,
    body: `${new URLSearchParams(fields)}`,
    headers: { "content-type": "application/x-www-form-urlencoded", "user-agent": "claude-code/2.1.358" },
  });
const begin = (node, from) => must(form(node, "device_authorization", { surface: "claude_code" }, from));
const poll = (node, { device_code }, from) => form(node, "token", { grant_type, device_code }, from);
const stateOf = ({ status, json }) => `${status} ${json.error ?? "granted"}`;
const page = (node, token, method, { user_code }, body) =>
  ask(node, token, method, `/v1/me/device-codes/${user_code}`, body);
const use = (node, secret) => ask(node, secret, "POST", CHAT, chat("m", { max_tokens: 9 }));
const keysOf = async (node, token) => (await must(ask(node, token, "GET", "/v1/me/keys"))).data;

async function login([first, second = first, third = first], token, body = {}) {
  const code = await begin(first);
  await must(page(second, token, "POST", code, body));
  return (await must(poll(third, code))).access_token;
}

// Each step reaches another node, where there are several.
const anywhere = {
  async "a confirmed code yields the confirming person's key, once"(world) {
    const [a, b = a, c = a] = world.nodes,
      token = await signIn(world, "ada", ["web", "mobile"]),
      code = await begin(a, "127.0.0.2");
    assert.match(code.user_code, /^[A-Z]{4}-[A-Z]{4}$/);
    assert.deepEqual(await must(page(b, token, "GET", { user_code: code.user_code.toLowerCase().replace("-", "") })), {
      user_code: code.user_code,
      surface: "claude_code",
      user_agent: "claude-code/2.1.358",
      address: "127.0.0.2",
      same_address: false,
      replaces: null,
    });
    assert.equal(outcome(await page(b, token, "POST", code, { team: "lab" })), "400 invalid_value");
    assert.equal(stateOf(await poll(c, code)), "400 authorization_pending");
    const made = await page(b, token, "POST", code, { team: "mobile" });
    assert.deepEqual(
      [made.status, made.json.secret, made.json.name],
      [201, undefined, `claude_code ${code.user_code}`],
    );
    const guess = { device_code: code.device_code.replace(/\.\w{64}/, `.${"0".repeat(64)}`) };
    for (const wrong of [guess, { device_code: code.user_code }])
      assert.equal(stateOf(await poll(c, wrong)), "400 expired_token");

    const polls = await Promise.all([a, b, c, a, b, c].map((node) => poll(node, code)));
    assert.deepEqual(polls.map(stateOf).sort(), ["200 granted", ...Array(5).fill("400 expired_token")]);
    const { json, headers } = polls.find(({ status }) => status === 200);
    assert.deepEqual(
      [json.token_type, json.email, headers["cache-control"]],
      ["Bearer", "ada@example.com", "no-store"],
    );
    assert.equal(Math.round(json.expires_in / 86400), 30);
    const { user, team, personal_key_id } = await receiptOf(c, (await use(c, json.access_token)).id);
    assert.deepEqual([user, team, personal_key_id], ["ada", "mobile", made.json.id]);

    await must(form(a, "revoke", { token: json.access_token }));
    assert.equal(outcome(await use(b, json.access_token)), "401 invalid_api_key");
    const { data } = await must(admin(a, "GET", `/admin/audit?object=${made.json.id}`));
    assert.deepEqual(
      data.map(({ action, actor }) => `${action} ${actor.id}`),
      ["personal_key.delete ada", "personal_key.create ada"],
    );
    for (const node of world.nodes) assert.ok(!node.gateway.child.output().includes(json.access_token));
  },

  async "of people who confirm one code together, one gets a key"(world) {
    const code = await begin(world.nodes[0]),
      tokens = await Promise.all([0, 1, 2, 3, 4, 5].map((i) => signIn(world, `rival-${i}`)));
    const at = (i) => world.nodes[i % world.nodes.length];
    const answers = await Promise.all(tokens.map((token, i) => page(at(i), token, "POST", code, {})));
    assert.deepEqual(answers.map(outcome).sort(), ["201", ...Array(5).fill("409 device_code_used")]);
    const winner = `rival-${answers.findIndex(({ status }) => status === 201)}`,
      { access_token } = await must(poll(at(1), code));
    assert.equal((await must(ask(at(2), access_token, "GET", "/v1/me"))).user.id, winner);
    assert.equal((await Promise.all(tokens.map((token) => keysOf(at(0), token)))).flat().length, 1);
  },

  async "a denied code yields nothing"(world) {
    const [a, b = a, c = a] = world.nodes,
      token = await signIn(world, "bob"),
      code = await begin(a);
    await must(page(b, token, "DELETE", code));
    assert.equal(outcome(await page(c, token, "POST", code, {})), "409 device_code_used");
    assert.equal(stateOf(await poll(c, code)), "400 access_denied");
  },

  async "at the limit it replaces the oldest key of this flow, and none made by hand"(world) {
    const [a, b = a] = world.nodes,
      token = await signIn(world, "cyd"),
      byHand = () => must(ask(a, token, "POST", "/v1/me/keys", { name: "laptop" }));
    const secrets = [(await byHand()).secret, await login(world.nodes, token), await login(world.nodes, token)];
    const [, oldest] = await keysOf(a, token);
    assert.equal((await must(page(b, token, "GET", await begin(a)))).replaces, oldest.name);
    secrets.push(await login(world.nodes, token));
    assert.deepEqual(await Promise.all(secrets.map(async (key) => (await use(a, key)).status)), [200, 401, 200, 200]);

    for (const key of secrets.slice(2)) await must(form(a, "revoke", { token: key }));
    await byHand();
    const { id } = await byHand(),
      code = await begin(a);
    assert.equal(outcome(await page(b, token, "POST", code, {})), "409 too_many");
    await must(ask(a, token, "DELETE", `/v1/me/keys/${id}`));
    await must(page(b, token, "POST", code, {}));
    assert.equal(stateOf(await poll(a, code)), "200 granted");
  },

  async "500 people behind one address get in, beside one who guesses"(world) {
    const at = (i) => world.nodes[i % world.nodes.length],
      guesser = await signIn(world, "guesser"),
      seen = [];
    for (let i = 0; i < 12; i++) seen.push(outcome(await page(at(0), guesser, "GET", { user_code: "BBBB-BBBB" })));
    assert.deepEqual(seen, [...Array(10).fill("404 device_code_not_found"), "429 locked_out", "429 locked_out"]);
    const codes = [];
    for (let i = 0; i < 500; i++) codes.push(await begin(at(i)));
    assert.equal(outcome(await page(at(0), guesser, "POST", codes[0], {})), "429 locked_out");
    async function admit(first) {
      for (let i = first; i < codes.length; i += 10) {
        const token = await signIn(world, `person-${i}`);
        assert.equal(stateOf(await poll(at(i + 2), codes[i])), "400 authorization_pending");
        await must(page(at(i + 1), token, "POST", codes[i], {}));
        assert.equal((await must(poll(at(i + 2), codes[i]))).email, `person-${i}@example.com`);
      }
    }
    await Promise.all(Array.from({ length: 10 }, (_, first) => admit(first)));
  },
};

const alone = {
  async "only a person's own sign-in confirms, and revoking ends only personal keys"(world) {
    const token = await signIn(world, "dan"),
      personal = await login(world.nodes, token),
      virtual = await must(admin(world, "POST", "/admin/keys", { name: "plain", user: "dan" })),
      code = await begin(world);
    for (const method of ["GET", "POST", "DELETE"]) {
      for (const key of [personal, virtual.secret])
        assert.equal(outcome(await page(world, key, method, code)), "403 personal_keys_off");
      for (const key of [null, MASTER_KEY]) assert.equal((await page(world, key, method, code)).status, 401);
    }
    for (const other of [virtual.secret, MASTER_KEY, token, "nothing"])
      await must(form(world, "revoke", { token: other }));
    for (const key of [personal, virtual.secret, token]) assert.equal(outcome(await use(world, key)), "200");
    await must(admin(world, "POST", "/admin/people/dan/offboard", {}));
    assert.equal(outcome(await page(world, token, "POST", code, {})), "403 user_disabled");
    assert.equal(stateOf(await poll(world, code)), "400 authorization_pending");
  },

  async "bad input gets OAuth's errors"(world) {
    for (const [path, fields, expected] of [
      ["token", {}, "400 invalid_request"],
      ["token", { grant_type }, "400 invalid_request"],
      ["token", { grant_type: "refresh_token", refresh_token: "a" }, "400 unsupported_grant_type"],
      ["token", { grant_type, device_code: `BBBBBBBB.${"0".repeat(64)}.${"9".repeat(30)}` }, "400 expired_token"],
      ["token", { grant_type, device_code: `BBBBBBBB.${"0".repeat(64)}.7` }, "400 expired_token"],
      ["revoke", {}, "400 invalid_request"],
    ])
      assert.equal(stateOf(await form(world, path, fields)), expected, JSON.stringify(fields));
    const token = await signIn(world, "eve"),
      code = await must(form(world, "device_authorization", { surface: '<b>"\n', unknown: "field" }));
    assert.equal((await must(page(world, token, "GET", code))).surface, null);
    for (const body of [[], { name: "k" }, { team: 1 }, { user: "ada" }])
      assert.equal(outcome(await page(world, token, "POST", code, body)), "400 invalid_value");
  },

  async "guesses are limited by address, and a right device code is never held back"(world) {
    const localAddress = "127.0.0.3",
      code = await begin(world, localAddress),
      from = (key, userCode) => send(world, "GET", `/v1/me/device-codes/${userCode}`, { key, localAddress });
    for (let i = 0; i < 100; i++) assert.equal((await from(await signIn(world, `ring-${i}`), "BBBBBBBB")).status, 404);
    const token = await signIn(world, "fay");
    assert.equal(outcome(await from(token, code.user_code)), "429 locked_out");
    await must(page(world, token, "POST", code, {}));
    for (let i = 0; i < 60; i++) await poll(world, { device_code: "guess" }, localAddress);
    assert.equal((await poll(world, { device_code: "guess" }, localAddress)).status, 429);
    assert.equal(stateOf(await poll(world, code, localAddress)), "200 granted");
  },

  async "one address cannot use up the pending codes"(world) {
    const start = () => send(world, "POST", "/oauth/device_authorization", { key: null, localAddress: "127.0.0.4" });
    for (let i = 0; i < 2048; i++) await must(start());
    assert.equal(stateOf(await start()), "429 slow_down");
    assert.ok(await login(world.nodes, await signIn(world, "gil")));
  },

  async "after a lower limit, a sign-in replaces as many keys as it must"(world) {
    const token = await signIn(world, "hal");
    for (let i = 0; i < 3; i++) await login(world.nodes, token);
    await world.configure({}, { keys: [{ ...keyRule("web"), personal_keys: 1 }] });
    assert.equal(outcome(await use(world, await login(world.nodes, token))), "200");
    assert.equal((await keysOf(world, token)).length, 1);
  },

  async "a sign-in spares the key that is in use"(world) {
    await world.configure();
    const token = await signIn(world, "ivy"),
      secrets = [await login(world.nodes, token)];
    await must(use(world, secrets[0]));
    for (let i = 0; i < 3; i++) secrets.push(await login(world.nodes, token));
    assert.deepEqual(
      await Promise.all(secrets.map(async (key) => (await use(world, key)).status)),
      [200, 401, 200, 200],
    );
  },

  async "it is off without personal keys"(world) {
    await world.configure({}, { keys: [{ ...keyRule("web"), personal_keys: 0 }] });
    for (const name of ["oauth-authorization-server", "opencode"])
      assert.equal(outcome(await ask(world, null, "GET", `/.well-known/${name}`)), "404 personal_keys_off");
    assert.equal((await form(world, "device_authorization", {})).status, 404);
    await world.configure();
  },

  async "opencode's command prints a key and nothing else, and its models are the key's"(world) {
    const model = (id, more) => ({ id, provider: "mock", upstream_model: "mock", ...more }),
      text = { capabilities: ["chat"], context_window: 8000, price: { input: 0.5, output: 2 } };
    await world.configure({
      models: [
        model("small", text),
        ...["claude-opus-4-20250514", "claude-opus-4-5", "claude-sonnet-5", "hidden"].map((id) => model(id)),
        model("embedder", { capabilities: ["embeddings"] }),
      ],
      teams: [
        { id: "web", models: ["small", "claude-*", "embedder"] },
        { id: "mobile" },
        { id: "lab", workspace: "research" },
      ],
    });
    const token = await signIn(world, "ida"),
      { auth, remote_config } = await must(ask(world, null, "GET", "/.well-known/opencode"));
    // Without a terminal of its own, the command writes to its standard error.
    async function signInBy(method) {
      const said = `${world.folder}/said-${method}`,
        running = run("setsid", ["-w", "sh", "-c", 'exec "$@" 2>"$0"', said, ...auth.command]);
      const [, user_code] = await eventually(
        async () => /user_code=(\S+) /.exec((await run("cat", [said])).stdout),
        "the command names its page",
      );
      await must(page(world, token, method, { user_code }));
      return running;
    }
    const [confirmed, denied] = await Promise.all([signInBy("POST"), signInBy("DELETE")]);
    assert.deepEqual([confirmed.code, denied.code, denied.stdout], [0, 1, ""]);
    assert.match(confirmed.stdout, /^gw_user_[\w-]+$/);
    const config = await must(ask(world, confirmed.stdout, "GET", new URL(remote_config.url).pathname)),
      { models, options } = config.provider.tollgate;
    assert.deepEqual([config.model, options.baseURL], ["tollgate/claude-opus-4-5", `${world.base}/v1`]);
    assert.deepEqual(Object.keys(models), ["small", "claude-opus-4-20250514", "claude-opus-4-5", "claude-sonnet-5"]);
    assert.deepEqual(
      [models.small.limit, models.small.cost, models.small.modalities.input],
      [{ context: 8000, output: 2000 }, { input: 0.5, output: 2 }, ["text"]],
    );
    assert.ok(models["claude-opus-4-5"].modalities.input.includes("image"));
  },

  async "opencode's default model is the one that the dashboard chooses for Claude Code"(world) {
    const ids = [
      ...["small", "gpt-oss-120b", "gpt-4.1", "gpt-5", "gpt-5.5", "claude-sonnet-4-5", "claude-sonnet-5"],
      ...["claude-opus-4-20250514", "claude-opus-4-1-20250805", "claude-opus-4-5", "claude-opus-4-10"],
    ];
    for (; ids.length; ids.pop()) {
      await world.configure({ models: ids.map((id) => ({ id, provider: "mock", upstream_model: "mock" })) });
      const { secret } = await must(admin(world, "POST", "/admin/keys", { name: `of-${ids.length}-models` }));
      const config = await must(ask(world, secret, "GET", "/v1/me/opencode"));
      assert.equal(config.model, `tollgate/${modelFor("Claude Code", ids)}`);
    }
  },

  async "a code ends after ten minutes, also one that was confirmed"({ build }) {
    const clock = ownClock();
    assert.ok(clock.env, clock.why);
    const world = await openCompany(build, { env: { ...clock.env, FAKETIME_DONT_FAKE_MONOTONIC: "0" } });
    try {
      const [waiting, confirmed] = [await begin(world), await begin(world)];
      await must(page(world, await signIn(world, "jo"), "POST", confirmed, {}));
      clock.set(300);
      assert.equal(stateOf(await poll(world, waiting)), "400 authorization_pending");
      clock.set(601);
      for (const code of [waiting, confirmed]) assert.equal(stateOf(await poll(world, code)), "400 expired_token");
    } finally {
      await world.close().finally(clock.close);
    }
  },
};

const together = {
  async "every address in a response is the public one"({ nodes: [node] }) {
    const get = (name) => must(ask(node, null, "GET", `/.well-known/${name}`)),
      code = await begin(node);
    const urls = JSON.stringify([await get("oauth-authorization-server"), await get("opencode"), code]);
    assert.deepEqual([...new Set(urls.match(/https?:\/\/[^/"]+/g))], [PUBLIC]);
    assert.equal(code.verification_uri_complete, `${PUBLIC}/ui/me?user_code=${code.user_code}`);
  },

  async "sign-ins go on while a node is down, and its codes end with it"(world) {
    const [a, b, c] = world.nodes,
      token = await signIn(world, "kim"),
      lost = await begin(c);
    await c.kill();
    assert.notEqual((await page(a, token, "POST", lost, {})).status, 201);
    assert.equal(outcome(await use(a, await login([b, a, a], token))), "200");
    await c.start();
    await world.cluster.joined();
    await eventually(async () => stateOf(await poll(a, lost)) === "400 expired_token", "the agent is told");
  },
};

export const suites = [
  { name: "the device flow", open: openCompany, tests: { ...anywhere, ...alone } },
  {
    name: "the device flow in a cluster",
    open: (build) => openCompanyCluster(build, { public_url: PUBLIC }),
    tests: { ...anywhere, ...together },
  },
];
