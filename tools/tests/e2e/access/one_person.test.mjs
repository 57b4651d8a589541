// A person who signs in to a team: the settings of that team's key, their several ids, other teams' admins, and their last day.
import assert from "node:assert/strict";
import { admin, receiptOf } from "../support/admin.mjs";
import { CHAT, ask, must, outcome, tokenOf } from "../support/bounds_world.mjs";
import { KEY, MASTER_KEY, chat, run, startMock, until } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { startIssuer } from "../support/issuers.mjs";

const TEAMS = ["search", "ads", "agents"];

async function settingsOf(world) {
  Object.assign(world, { mock: await startMock(world.build), issuer: await startIssuer(), nodes: [world] });
  world.closers.push({ close: world.mock.stop }, world.issuer);
  const provider = (name, kind, base) => ({
    name,
    kind,
    base_url: `${base}/v1`,
    credentials: [{ api_key: "upstream" }],
  });
  const model = (id, at, upstream_model) => ({
    id,
    provider: at,
    upstream_model,
    max_output_tokens: 99,
    price: { input: 1, output: 1 },
  });
  return {
    admin: { master_key: MASTER_KEY, stored_bytes: 1 << 20 },
    unbounded_reserve_usd: 1,
    providers: [
      provider("mock", "openai", world.mock.base),
      provider("held", "openai", world.a.url),
      provider("claude", "anthropic", world.b.url),
    ],
    models: [
      model("m", "mock", "mock"),
      model("idle", "mock", "mock-idle"),
      model("held", "held", "held"),
      model("claude", "claude", "claude-sonnet-4-5"),
    ],
    workspaces: [
      { id: "default", users: { header: "x-user" } },
      { id: "plain", prompt_cache: "off" },
    ],
    teams: [{ id: "filed", people_key: { runs: { required: true } } }],
    identity: {
      issuers: [
        {
          issuer: world.issuer.url,
          audience: "tollgate",
          name_claim: "email",
          keys: [...TEAMS, "filed"].map((team) => ({ claim: "groups", value: team, team, personal_keys: 2 })),
          roles: [
            { claim: "groups", value: "platform", role: "admin" },
            { claim: "groups", value: "leads", role: "admin", teams: ["search"] },
          ],
        },
      ],
    },
  };
}

async function open(build) {
  const world = await openProjects(build, (opening) => settingsOf(Object.assign(opening, { build })));
  world.env = { TOLLGATE_URL: `http://127.0.0.1:${world.port}`, TOLLGATE_MASTER_KEY: MASTER_KEY, NO_COLOR: "1" };
  for (const id of ["search", "ads"])
    await must(
      admin(world, "POST", "/admin/teams", {
        id,
        budget: { monthly_usd: 2000 },
        users: { budget: { monthly_usd: 100 } },
      }),
    );
  return world;
}

const attempt = (world, line) => run(`${world.build}/tollgate`, line.split(" "), world.env);
const onTerminal = async (world, line) =>
  (await run("script", ["-qc", `stty cols 160; ${world.build}/tollgate ${line}`, "/dev/null"], world.env)).stdout;
const signIn = (world, name, ...groups) =>
  world.issuer.token({ sub: `id-${name}`, email: `${name}@example.com`, groups });
const keyOf = async (world, token) => (await must(ask(world, token, "POST", "/v1/me/keys", { name: "laptop" }))).secret;
const use = (world, key, headers, more) =>
  ask(world, key, "POST", CHAT, chat("m", { max_tokens: 9, ...more }), headers);
const personOf = (world, id) => must(admin(world, "GET", `/admin/people/${id}`));

async function tollgate(world, line) {
  const result = await attempt(world, line);
  assert.equal(result.code, 0, result.stderr);
  return result;
}

async function served(...call) {
  const answer = await use(...call);
  assert.equal(outcome(answer), "200");
  return receiptOf(call[0], answer.id);
}

// Resolves once the provider has the call, with the provider's open response and the client's answer to come.
async function beginHeld(world, key, headers, more) {
  const { promise, resolve, reject } = Promise.withResolvers();
  world.a.handle = (_, response) => resolve(response);
  const answer = use(world, key, headers, { model: "held", ...more });
  answer.then(({ body }) => reject(new Error(`${body}`)), reject);
  return { response: await promise, answer };
}

const peopleKey = {
  async "a team limits and tags its people's runs, also after a crash"(world) {
    await tollgate(world, "teams create agents --run-max-calls 2 --tag cost_center=41");
    const token = await signIn(world, "ann", "agents"),
      key = await keyOf(world, token),
      other = await signIn(world, "al", "agents");
    for (const name of ["first", "second"]) {
      const inRun = { "x-gateway-run": name };
      for (const each of [token, key]) assert.deepEqual((await served(world, each, inRun)).tags, { cost_center: "41" });
      assert.match((await use(world, key, inRun)).json.error.message, /raise your team's people_key\.runs\.max_calls/);
      await served(world, other, inRun);
      await world.crash();
    }
    await tollgate(world, "teams update agents --run-max-calls 0 --tag cost_center=42");
    assert.deepEqual((await served(world, key, { "x-gateway-run": "second" })).tags, { cost_center: "42" });
    await must(admin(world, "PATCH", "/admin/teams/agents", { tags: null, people_key: { tags: { own: "1" } } }));
    assert.deepEqual((await served(world, key)).tags, { own: "1" });
    await must(admin(world, "PATCH", "/admin/teams/agents", { people_key: null }));
    await world.crash();
    assert.deepEqual((await served(world, key)).tags, {});
    assert.equal((await use(world, await signIn(world, "ann", "filed"))).status, 400, "the file's team requires a run");
  },

  async "a team gives its people's prompts cache markers"(world) {
    const token = await signIn(world, "ari", "ads"),
      messages = ["system", "user", "assistant", "user"].map((role) => ({ role, content: "many words ".repeat(2000) }));
    let sent;
    world.b.handle = async (request, response) => {
      sent = Buffer.concat(await request.toArray());
      response.writeHead(400).end("{}");
    };
    for (const mode of ["auto", "null"]) {
      await tollgate(world, `teams update ads --prompt-cache ${mode}`);
      await use(world, token, {}, { model: "claude", messages });
      assert.equal(sent.includes("cache_control"), mode === "auto");
    }
  },

  async "a limited admin cannot lift these settings"(world) {
    const lead = await tokenOf(world, { teams: ["search"] }),
      head = await tokenOf(world, { workspaces: ["plain"] });
    assert.equal(
      outcome(await ask(world, lead, "PATCH", "/admin/teams/search", { people_key: null })),
      "403 out_of_bounds",
    );
    const create = async (people_key) =>
      outcome(await ask(world, head, "POST", "/admin/teams", { id: "theirs", workspace: "plain", people_key }));
    assert.deepEqual(
      [await create({ prompt_cache: "auto" }), await create({ runs: { max_calls: 1 } })],
      ["403 out_of_bounds", "201"],
    );
  },
};

const commands = {
  async "the owner of an unused personal key is listed, and found by name"(world) {
    const key = await keyOf(world, await signIn(world, "bea", "search"));
    assert.partialDeepStrictEqual(await personOf(world, "id-bea"), {
      name: "bea@example.com",
      team: "search",
      last_seen: null,
      source: "team",
    });
    assert.equal(
      (await ask(world, await tokenOf(world, { teams: ["ads"] }), "GET", "/admin/people/id-bea")).status,
      404,
    );
    assert.match((await tollgate(world, `keys show ${key}`)).stderr, /belongs to bea@example\.com/);
    assert.equal((await tollgate(world, "people update bea@example.com --disabled true")).stderr, "");
    assert.equal(outcome(await use(world, key)), "403 user_disabled");
  },

  async "each command that takes a person covers their linked ids, and names one that is not linked"(world) {
    const lines = ["people show", "people update --monthly-usd 9", "spend --user", "receipts --user"];
    lines.push("budgets reset --window monthly --user");
    await served(world, await signIn(world, "cy", "search"));
    await served(world, KEY, { "x-user": "cy@example.com" });
    for (const given of ["cy@example.com", "id-cy"]) {
      for (const line of lines) assert.equal((await tollgate(world, `${line} ${given}`)).stderr, "", line);
      assert.equal((await tollgate(world, `receipts --user ${given}`)).stdout.match(/req_/g).length, 2);
    }
    await tollgate(world, "people part id-cy --id cy@example.com");
    for (const line of lines)
      for (const [given, other] of [
        ["cy@example.com", "id-cy"],
        ["id-cy", "cy@example.com"],
      ])
        assert.match(
          (await tollgate(world, `${line} ${given}`)).stderr,
          new RegExp(`only the id "${given}".*: ${other}\n`),
          line,
        );
  },

  async "an update prints the budget that applies now, and later"(world) {
    await served(world, await signIn(world, "di", "search"));
    for (const [options, printed, warned] of [
      ["--per-request-usd 5", /now: 5 USD a request \(their own\), 100 USD a month \(the default of/, /^$/],
      ["--unlimited-budget monthly_usd", /now: unlimited USD a month, 5 USD a request \(their own\)\n$/, /^$/],
      ["--per-request-usd null --monthly-usd 20", /now: 20 USD a month \(their own\)\n$/, /^$/],
      ["--monthly-usd 40 --until 14d", /now: 40 .*\nTheir budget after \S+ 20 USD a month \(their own\)\n$/, /^$/],
      [
        "--team search --monthly-usd 300",
        /now: 40 .*\n.* 20 USD a month \(their own\)\n$/,
        /own budget of 40 USD a month still applies/,
      ],
      ["--monthly-usd null --until null", /now: 300 .*\n$/, /^$/],
    ]) {
      const { stdout, stderr } = await tollgate(world, `people update di@example.com ${options}`);
      assert.match(stdout, printed);
      assert.match(stderr, warned);
    }
  },

  async "a terminal gets a run's person, no unused deployment and no control character"(world) {
    await served(world, await signIn(world, "é\u009b2J\u202e", "search"), { "x-gateway-run": "odd" });
    assert.match(await onTerminal(world, "runs --since 1s"), /odd\S* +é\?2J\?@example\.com +people of search/);
    const statement = `statement ${new Date().toISOString().slice(0, 7)} --then user`;
    for (const line of [statement, `${statement} --json`, "spend --by user --daily"])
      assert.match(await onTerminal(world, line), /"é\?2J\?@example\.com"/);
    assert.match((await tollgate(world, statement)).stdout, /é\u009b2J\u202e/);
    for (const line of ["receipts --json", "people list --json"])
      assert.match(await onTerminal(world, line), /"é\\u009b2J\\u202e@example\.com"/);
    assert.match(await onTerminal(world, "receipts"), /req_\w+ +200 +é\?2J\?@example\.com +people of search/);
    const lists = [
      await onTerminal(world, "deployments"),
      await onTerminal(world, "deployments --all"),
      (await tollgate(world, "deployments")).stdout,
    ];
    assert.deepEqual(
      lists.map((list) => list.includes("mock-idle")),
      [false, true, false],
    );
    assert.match(lists[0], /in_use[^]*--all/);
  },
};

const borders = {
  async "another team's admin cannot block a person's budget for free, or learn their spend and name"(world) {
    const lead = await tokenOf(world, { teams: ["ads"] }),
      asLead = (...request) => must(ask(world, lead, ...request));
    const { secret } = await asLead("POST", "/admin/keys", {
      name: "claims",
      team: "ads",
      budget: { monthly_usd: 999, unbounded_reserve_usd: 101 },
    });
    const keys = {
      eve: await signIn(world, "eve", "search"),
      fay: await keyOf(world, await signIn(world, "fay", "search")),
      gil: await signIn(world, "gil", "ads"),
    };
    for (const name of ["eve", "gil"]) await served(world, keys[name]);
    for (const [name, key] of Object.entries(keys)) {
      const path = `/admin/people/id-${name}?team=ads`,
        isTheirs = name === "gil";
      await asLead("PATCH", path, { budget: { monthly_usd: 999, unbounded_reserve_usd: 101 } });
      const { answer } = await beginHeld(
        world,
        secret,
        { "x-user": `id-${name}` },
        { stream: true, web_search_options: {} },
      );
      assert.equal((await personOf(world, `id-${name}?team=ads`)).windows[0].reserved_usd > 100, isTheirs, name);
      await asLead("PATCH", path, { disabled: true });
      assert.equal(outcome(await answer), "403 user_disabled");
      const month = async () => (await personOf(world, `id-${name}`)).windows[0];
      await until(async () => (await month()).reserved_usd === 0, "the call is settled");
      assert.equal((await month()).unaccounted_usd, 0, name);
      if (!isTheirs) await served(world, key);
    }
    for (const report of [
      "spend?by=user",
      "spend/breakdown?by=user",
      "usage?by=user",
      "people",
      `statement?month=${new Date().toISOString().slice(0, 7)}&then=user`,
    ]) {
      const { body } = await ask(world, lead, "GET", `/admin/${report}`);
      assert.deepEqual(
        ["id-eve", "eve@", "fay@"].map((text) => body.includes(text)),
        [true, false, false],
        report,
      );
      assert.ok(report === "people" || body.includes("gil@"), report);
    }
    await served(world, KEY, { "x-user": "unsigned" });
    await must(admin(world, "PATCH", "/admin/people/unsigned", { budget: { monthly_usd: 0 } }));
    assert.match((await use(world, secret, { "x-user": "unsigned" })).json.error.message, /has too little left/);
  },
};

const leaving = {
  async "offboard covers each id, and names the keys that they made"(world) {
    const token = await signIn(world, "hal", "search", "leads"),
      colleague = await keyOf(world, await signIn(world, "michal", "search"));
    const ways = [
      [token],
      [await keyOf(world, token)],
      [await keyOf(world, await signIn(world, "hal", "ads"))],
      [KEY, { "x-user": "Hal@example.com" }],
    ];
    const [kept, revoked] = await Promise.all(
      ["kept", "revoked"].map((name) => must(ask(world, token, "POST", "/admin/keys", { name, team: "search" }))),
    );
    await must(admin(world, "DELETE", `/admin/keys/${revoked.id}`));
    await served(world, ...ways.at(-1));
    for (const way of ways) await served(world, ...way);
    const { stdout } = await tollgate(world, "people offboard hal@example.com");
    assert.deepEqual(stdout.match(/vk_\w+/g), [kept.id]);
    assert.deepEqual(
      await Promise.all(ways.map(async (way) => (await use(world, ...way)).status)),
      [403, 401, 401, 403],
    );
    await served(world, colleague);
    const again = await tollgate(world, "people offboard id-hal --json");
    assert.partialDeepStrictEqual(JSON.parse(again.stdout), { id: "id-hal", disabled: true, revoked_keys: 0 });
    assert.doesNotMatch(again.stderr, /The id /);
    assert.equal((await attempt(world, "people offboard hal")).code, 1);
  },

  async "offboard asks before it covers namesakes, and says that an unverified address still works"(world) {
    const unverified = { email: "kim@example.com", email_verified: false, groups: ["search"] };
    await keyOf(world, await world.issuer.token({ sub: "id-kim", ...unverified }));
    const advice = /still works:[^]*names them "kim@example\.com"/;
    assert.match((await tollgate(world, "people offboard kim@example.com")).stdout, advice);
    await served(world, KEY, { "x-user": "kim@example.com" });
    assert.match((await attempt(world, "people offboard kim@example.com")).stderr, /2 people match/);
    assert.doesNotMatch((await tollgate(world, "people offboard kim@example.com --yes")).stdout, advice);
  },

  async "a team's admin offboards from that team, and a viewer not at all"(world) {
    const [ours, theirs] = await Promise.all(
      ["search", "ads"].map(async (team) => keyOf(world, await signIn(world, "ida", team))),
    );
    const offboard = async (fields) =>
      attempt(world, `people offboard ida@example.com --admin-key ${await tokenOf(world, fields)}`);
    assert.equal((await offboard({ role: "viewer" })).code, 1);
    assert.match(
      (await offboard({ teams: ["search"] })).stdout,
      /disabled in the team search[^]*calls in other teams[^]*admin role/,
    );
    assert.deepEqual([(await use(world, ours)).status, (await use(world, theirs)).status], [401, 200]);
  },

  async "a disabled admin cannot enable themselves"(world) {
    for (const [group, query, expected] of [
      ["platform", "", "403 user_disabled"],
      ["leads", "?team=search", "403 user_disabled"],
      ["platform", "?team=ads", "200"],
    ])
      for (const id of ["id-jo", "jo@example.com"])
        for (const [method, body] of [["PATCH", { disabled: false }], ["DELETE"]]) {
          await must(admin(world, "PATCH", `/admin/people/${id}${query}`, { disabled: true }));
          assert.equal(
            outcome(await ask(world, await signIn(world, "jo", group), method, `/admin/people/${id}${query}`, body)),
            expected,
          );
          await must(admin(world, "DELETE", `/admin/people/${id}${query}`));
        }
  },

  async "a name in Latin-1 is disabled by its listed id"(world) {
    const status = async (name) =>
      (
        await fetch(`${world.env.TOLLGATE_URL}${CHAT}`, {
          method: "POST",
          body: JSON.stringify(chat("m")),
          headers: { authorization: `Bearer ${KEY}`, "content-type": "application/json", "x-user": name },
        })
      ).status;
    assert.equal(await status("k\xe4the"), 200);
    await until(async () => (await tollgate(world, "people")).stdout.includes("k\ufffdthe"), "the id is listed");
    await tollgate(world, "people offboard k\ufffdthe");
    assert.deepEqual([await status("k\xe4the"), await status("kathe")], [403, 200]);
  },

  async "a call that does not stream is booked, but not answered"(world) {
    const calls = [await beginHeld(world, KEY, { "x-user": "lou" }), await beginHeld(world, KEY, { "x-user": "lea" })];
    await must(admin(world, "PATCH", "/admin/people/lou", { disabled: true }));
    for (const { response } of calls)
      response
        .writeHead(200, { "content-type": "application/json" })
        .end(
          JSON.stringify({
            choices: [{ index: 0, message: { role: "assistant", content: "Hello." }, finish_reason: "stop" }],
            usage: { prompt_tokens: 3, completion_tokens: 4 },
          }),
        );
    const answers = await Promise.all(calls.map(({ answer }) => answer));
    assert.deepEqual(answers.map(outcome), ["403 user_disabled", "200"]);
    for (const { id } of answers) assert.equal((await receiptOf(world, id)).cost.total_usd, 0.000007);
  },

  async "a full share has room for disabling, and lapsed raises give way"(world) {
    await must(admin(world, "POST", "/admin/teams", { id: "full" }));
    const lead = await tokenOf(world, { teams: ["full"] }),
      raise = { budget: { daily_usd: 1 } };
    const set = async (id, body) => (await ask(world, lead, "PATCH", `/admin/people/${id}?team=full`, body)).status;
    for (let n = 0; (await set(`p${n}`, raise)) === 200; n++) assert.ok(n < 1000);
    assert.deepEqual([await set("leaver", { disabled: true }), await set("late", raise)], [200, 409]);
    for (const id of ["leaver", "p0", "p1", "p2"])
      await until(
        async () => (await set(id, { until: new Date(Date.now() + 300) })) === 200,
        "a change before its end",
      );
    await until(async () => (await set("late", raise)) === 200, "room");
    assert.deepEqual(
      [(await personOf(world, "leaver?team=full")).disabled, (await personOf(world, "p3?team=full")).source],
      [true, "own_in_team"],
    );
  },
};

export const suites = [{ name: "one person", open, tests: { ...peopleKey, ...commands, ...borders, ...leaving } }];
