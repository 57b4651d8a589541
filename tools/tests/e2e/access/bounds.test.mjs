// What admins who are bound to teams or workspaces may change, what their sums hold, and when their bounds end.
import assert from "node:assert/strict";
import { once } from "node:events";
import { admin } from "../support/admin.mjs";
import {
  ask,
  call,
  furnish,
  issuersOf,
  must,
  openAlone,
  openTogether,
  outcome,
  tokenOf,
  withClock,
} from "../support/bounds_world.mjs";
import { open } from "../support/client.mjs";
import { MASTER_KEY, run, until } from "../support/harness.mjs";

const OUT = "403 out_of_bounds",
  MONTH = new Date().toISOString().slice(0, 7);
const as = (node, key) => async (method, path, body) => outcome(await ask(node, key, method, `/admin/${path}`, body));
const make = (node, path, body) => must(admin(node, "POST", `/admin/${path}`, body));

const tests = {
  async "a list of bounds has to name something, and no owner has one"(world) {
    for (const wrong of [
      { teams: [] },
      { teams: null },
      { workspaces: [] },
      { teams: ["none"] },
      { workspaces: ["red"] },
      { teams: "red" },
      { teams: ["red"], workspaces: ["ours"] },
      { teams: ["red"], role: "owner" },
      { teams: Array(65).fill("red") },
    ])
      assert.equal(
        (await admin(world, "POST", "/admin/tokens", { name: "t", role: "admin", ...wrong })).status,
        400,
        JSON.stringify(wrong),
      );
    for (const wrong of [
      { teams: [] },
      { teams: null },
      { role: "owner", teams: ["red"] },
      { teams: ["red"], workspaces: ["ours"] },
    ]) {
      const config = JSON.stringify({
        admin: { master_key: MASTER_KEY },
        identity: issuersOf(world, { keys: [], roles: [{ role: "admin", ...wrong }] }),
      });
      const { body } = await admin(world, "POST", "/admin/config/check", { text: config });
      assert.match(`${body}`, /empty or too long|owner cannot be limited|one of the two/, JSON.stringify(wrong));
    }
  },

  async "a caller learns their bounds, also after a restart, and the role still counts"(world) {
    const expires_at = "2400-01-01T00:00:00.000Z",
      bound = await make(world, "tokens", { name: "t", role: "viewer", teams: ["red", "foreign-team"], expires_at });
    await world.restart();
    const me = (key) => must(ask(world, key, "GET", "/admin/me"));
    assert.deepEqual(
      [(await me(bound.secret)).bounds, (await me(MASTER_KEY)).bounds],
      [{ teams: ["red", "foreign-team"] }, null],
    );
    assert.equal((await must(admin(world, "GET", `/admin/tokens/${bound.id}`))).expires_at, bound.expires_at);
    assert.deepEqual(
      (await must(ask(world, bound.secret, "GET", "/admin/workspaces"))).data.map(({ id }) => id),
      ["foreign-space", "ours"],
    );
    assert.equal(
      await as(world, bound.secret)("POST", "keys", { name: "k", team: "red", workspace: "ours" }),
      "403 role_missing",
    );
  },

  async "a team's admin may keep a grant of an MCP server, but not make one"(world) {
    const url = `${world.mock.base}/mcp`,
      servers = [
        { name: "closed", url, needs_grant: true },
        { name: "open", url },
      ];
    await make(world, "projects", { id: "granted", workspace: "ours", kind: "mcp", servers });
    const lead = as(world, await tokenOf(world, { teams: ["red"] })),
      keyWith = (name, ...endpoints) => ({ name, team: "red", workspace: "ours", endpoints });
    for (const glob of ["granted/*", "granted/closed_read", "granted/c?osed_*"])
      assert.equal(await lead("POST", "keys", keyWith("refused", "*", glob)), OUT, glob);
    assert.match(await lead("POST", "keys", keyWith("narrow", "*", "granted/open_*")), /^201/);
    const platform = await tokenOf(world, { workspaces: ["ours"] }),
      { id } = await must(ask(world, platform, "POST", "/admin/keys", keyWith("given", "granted/closed_read")));
    assert.match(await lead("PATCH", `keys/${id}`, { endpoints: ["granted/closed_read", "granted/open_*"] }), /^200/);
    assert.equal(await lead("PATCH", `keys/${id}`, { endpoints: ["granted/closed_*"] }), OUT);
  },

  async "a rule of roles binds a person"(world) {
    const lead = await world.issuer.token({ groups: ["red-leads"] }),
      platform = await world.issuer.token({ groups: ["platform"] });
    assert.deepEqual((await must(ask(world, lead, "GET", "/admin/me"))).bounds, { teams: ["red"] });
    for (const [path, refusal] of [
      ["teams/sibling-team", "404 team_not_found"],
      ["deployments", OUT],
    ])
      assert.deepEqual([await as(world, lead)("GET", path), await as(world, platform)("GET", path)], [refusal, "200"]);
  },

  async "nobody lifts what binds them"(world) {
    await make(world, "workspaces", {
      id: "w",
      budget: { monthly_usd: 9 },
      tag_budgets: [{ tag: "a=b", budget: { monthly_usd: 1 } }],
    });
    await make(world, "teams", { id: "t", workspace: "w", budget: { monthly_usd: 5 } });
    const team = as(world, await tokenOf(world, { teams: ["t"] })),
      workspace = as(world, await tokenOf(world, { workspaces: ["w"] }));
    for (const [by, scope, id] of [
      [team, "team", "t"],
      [workspace, "workspace", "w"],
    ]) {
      for (const patch of [
        { budget: null },
        { limits: { daily_usd: 1 } },
        { display_name: "x", limits: { rpm: 1 } },
        { retention: { audit_days: 7 } },
      ])
        assert.equal(await by("PATCH", `${scope}s/${id}`, patch), OUT, JSON.stringify(patch));
      for (const verb of ["reset", "release"])
        assert.equal(await by("POST", `budgets/${verb}`, { scope, id, window: "monthly" }), OUT);
      assert.equal(await by("DELETE", `${scope}s/${id}`), OUT);
      assert.equal(await by("PATCH", `${scope}s/${id}`, { display_name: "Data Science" }), "200");
      assert.equal((await must(admin(world, "GET", `/admin/${scope}s/${id}`))).display_name, "Data Science");
    }
    for (const by of [team, workspace])
      assert.equal(await by("POST", "budgets/reset", { scope: "tag", id: "a=b", window: "monthly" }), OUT);
    assert.equal(
      await team("POST", "budgets/reset", { scope: "tag", id: "of=ours", window: "monthly" }),
      "404 budget_not_found",
    );
    assert.equal(await team("PATCH", "workspaces/w", { display_name: "x" }), OUT);
    assert.equal(await workspace("PATCH", "alerts", { workspace: "w", threshold_percent: 5 }), "200");
    assert.equal(await workspace("POST", "budgets/reset", { scope: "team", id: "t", window: "monthly" }), "200");
  },

  async "a key stays within the bounds, and takes its records along"(world) {
    const secret = await tokenOf(world, { teams: ["red"] }),
      team = as(world, secret),
      { id } = await make(world, "keys", { name: "moving", workspace: "ours", team: "red" });
    for (const other of [null, "sibling-team", "foreign-team", "none"])
      assert.equal(await team("PATCH", `keys/${id}`, { team: other }), OUT, other);
    assert.equal(await team("POST", "keys", { name: "k", workspace: "ours" }), OUT);
    assert.equal(
      await as(world, await tokenOf(world, { workspaces: ["ours"] }))("PATCH", `keys/${id}`, { team: "foreign-team" }),
      OUT,
    );
    await must(admin(world, "PATCH", `/admin/keys/${id}`, { team: "sibling-team" }));
    assert.equal(await team("GET", `keys/${id}`), "404 key_not_found");
    assert.deepEqual(
      (await must(ask(world, secret, "GET", `/admin/audit?object=${id}`))).data.map(({ action }) => action),
      ["key.create"],
    );
  },

  async "what the workspace sets cannot be overridden"(world) {
    const set = [
      { cache: { cache_enabled: false } },
      { cache: { semantic: { enabled: false } } },
      { prompt_cache: "off" },
      { routing: { max_wait_ms: 0 } },
      { routing: { allowed_models: ["m"] } },
      { guardrails: { pii_detection_enabled: true } },
    ];
    for (const [i, fields] of set.entries()) {
      const workspace = `strict-${i}`,
        free = set[(i + 1) % set.length];
      await make(world, "workspaces", { id: workspace, ...fields });
      const bound = as(world, await tokenOf(world, { workspaces: [workspace] })),
        { id } = await make(world, "keys", { name: "excepted", workspace, ...fields });
      assert.equal(await bound("POST", "keys", { name: "k", workspace, ...fields }), OUT, JSON.stringify(fields));
      assert.equal(await bound("POST", "keys", { name: "k", workspace, ...free }), "201", JSON.stringify(free));
      assert.equal(await bound("PATCH", `keys/${id}`, { name: "renamed" }), "200");
      assert.equal(await bound("PATCH", `keys/${id}`, { [Object.keys(fields)[0]]: null }), "200");
      assert.equal(await bound("PATCH", `keys/${id}`, fields), OUT);
      assert.equal(await bound("POST", "projects", { id: workspace, workspace }), "201");
      if (fields.cache || fields.guardrails)
        assert.equal(await bound("PUT", `projects/${workspace}/endpoints/e`, { model: "m", ...fields }), OUT);
    }
  },

  async "a token has nothing of a new team with its old team's id, and its stream ends"(world) {
    await make(world, "teams", { id: "phoenix", workspace: "ours" });
    const secret = await tokenOf(world, { teams: ["phoenix"] });
    const [stream] = await once(
      open(world, "GET", "/admin/receipts/stream", { key: secret, agent: false }).end(),
      "response",
    );
    stream.on("error", () => {}).resume();
    await must(admin(world, "DELETE", "/admin/teams/phoenix"));
    await make(world, "teams", { id: "phoenix", workspace: "ours" });
    await call(world, {
      ...(await make(world, "keys", { name: "k", workspace: "ours", team: "phoenix" })),
      label: "phoenix",
    });
    await until(() => stream.destroyed, "the stream ends");
    await world.restart();
    assert.deepEqual((await must(ask(world, secret, "GET", "/admin/me"))).bounds, { teams: [] });
    for (const path of ["keys", "teams", "workspaces", "receipts", "spend", "audit", "budgets"])
      assert.deepEqual((await must(ask(world, secret, "GET", `/admin/${path}`))).data, [], path);
  },

  async "the built-in workspace stays the same through its first change"(world) {
    const bound = as(world, await tokenOf(world, { workspaces: ["default"] }));
    for (const display_name of ["One", "Two"])
      assert.equal(await bound("PATCH", "workspaces/default", { display_name }), "200");
  },

  async "the command line makes a bound token"(world) {
    const create = async () =>
      JSON.parse(
        (
          await run(
            `${world.build}/tollgate`,
            [
              "tokens",
              "create",
              "--name",
              "t",
              "--role",
              "viewer",
              "--teams",
              "red",
              "--teams",
              "sibling-team",
              "--json",
              "--url",
              `http://127.0.0.1:${world.port}`,
            ],
            { TOLLGATE_MASTER_KEY: MASTER_KEY },
          )
        ).stdout,
      );
    assert.deepEqual((await create()).teams, ["red", "sibling-team"]);
  },
};

// While only one team has called, the master key's sums are the right answer for that team and its workspace.
async function sumsAreThoseOfTheTotals(world) {
  const [node] = world.nodes,
    own = await furnish(world, "red");
  await furnish(world, "red");
  await ask(node, own.secret, "POST", `/api/${own.project}/e`, { messages: [{ role: "user", content: "Hello" }] });
  await call(node, own);
  const dimensions = [
    "workspace",
    "team",
    "key",
    "user",
    "run",
    "project",
    "endpoint",
    "model",
    "provider",
    "tag",
    "error_code",
    "day",
  ];
  const targets = [
    ...dimensions.flatMap((by) => [
      `spend?by=${by}`,
      `spend?by=${by}&limit=1&cursor=1`,
      `spend?by=${by}&format=csv`,
      `usage?by=${by}`,
      `spend?by=${by}&to=2020-01-01`,
    ]),
    ...["team", "key", "workspace", "tag&tag=by", "tag&tag=absent"].flatMap((by) =>
      ["UTC", "America/Lima"].map((zone) => `statement?month=${MONTH}&by=${by}&time_zone=${zone}`),
    ),
  ];
  const readAll = async (key) =>
    Object.fromEntries(
      await Promise.all(
        targets.map(async (target) => [target, `${(await ask(node, key, "GET", `/admin/${target}`)).body}`]),
      ),
    );
  const expected = await readAll(MASTER_KEY);
  assert.match(expected["spend?by=endpoint"], /project\/e/);
  await furnish(world, "foreign-team");
  assert.deepEqual(await readAll(await tokenOf(world, { workspaces: ["ours"] })), expected);
  await furnish(world, "sibling-team");
  assert.deepEqual(await readAll(await tokenOf(world, { teams: ["red"] })), expected);
}

// The token has a second team in the first workspace, so the workspace alone does not tell the two teams apart.
async function namesakeHasNothing(world) {
  const [node] = world.nodes,
    last = world.nodes.at(-1),
    team = "namesake",
    label = "bygone";
  await make(node, "teams", { id: team, workspace: "foreign-space" });
  const old = await make(node, "keys", { name: label, workspace: "foreign-space", team, budget: { monthly_usd: 1 } }),
    receipt = await call(last, { ...old, label });
  await must(admin(node, "POST", "/admin/budgets/reset", { scope: "key", id: old.id, window: "monthly" }));
  for (const path of [`keys/${old.id}`, `teams/${team}`]) await must(admin(node, "DELETE", `/admin/${path}`));
  await make(node, "teams", { id: team, workspace: "ours" });
  await make(node, "teams", { id: "neighbour", workspace: "foreign-space" });
  const own = await call(last, { ...(await make(node, "keys", { name: "k", workspace: "ours", team })), label: "new" });
  const secret = await tokenOf(world, { teams: [team, "neighbour"] }),
    get = (path) => must(ask(node, secret, "GET", `/admin/${path}`));
  for (const part of ["", "/content"])
    assert.equal(await as(node, secret)("GET", `receipts/${receipt}${part}`), "404 receipt_not_found");
  assert.deepEqual(
    (await get("receipts")).data.map(({ request_id }) => request_id),
    [own],
  );
  for (const by of ["team", "user"]) assert.equal((await get(`spend?by=${by}`)).total.requests, 1, by);
  assert.deepEqual(
    (await get(`audit?object=${team}`)).data.map(({ action, workspace }) => [action, workspace]),
    [["team.create", "ours"]],
  );
  for (const path of ["keys", "audit"])
    assert.doesNotMatch(JSON.stringify(await get(path)), new RegExp(`${label}|${old.id}`), path);
}

const sums = {
  "they equal the running totals": sumsAreThoseOfTheTotals,
  "a team has nothing of another workspace's earlier team with its id": namesakeHasNothing,
};

export const suites = [
  { name: "bounds", open: openAlone, tests },
  {
    name: "bounds, sums",
    open: openAlone,
    tests: {
      ...sums,
      "beyond the receipts only the totals answer": ({ build }) =>
        withClock(build, async (world, passDays) => {
          await furnish(world, "red");
          const statementsOf = (key) =>
            Promise.all(
              ["key", "team&then=model", "workspace&time_zone=America/Lima"].map(
                async (by) => `${(await ask(world, key, "GET", `/admin/statement?month=${MONTH}&by=${by}`)).body}`,
              ),
            );
          const own = await statementsOf(MASTER_KEY);
          for (const other of ["sibling-team", "foreign-team"]) await furnish(world, other);
          const secret = await tokenOf(world, { teams: ["red"] }),
            team = as(world, secret),
            today = await passDays(100);
          await must(admin(world, "POST", `/admin/retention/sweep?confirm_date=${today}`, {}));
          for (const path of ["spend?by=model", "usage?by=key", `statement?month=${MONTH}&by=tag&tag=job`])
            assert.equal(await team("GET", path), "409 receipts_expired", path);
          assert.deepEqual(await statementsOf(secret), own);
          assert.match(own[1], /red/);
          assert.match((await statementsOf(MASTER_KEY))[1], /^(?=[^]*sibling-team)(?=[^]*foreign-team)/);
          assert.equal(await team("GET", `spend?by=model&from=${today}`), "200");
          for (const by of ["team", "workspace", "day"])
            assert.equal((await must(ask(world, secret, "GET", `/admin/spend?by=${by}`))).total.requests, 3, by);
        }),
    },
  },
  { name: "bounds, sums in a cluster", open: openTogether, tests: sums },
];
