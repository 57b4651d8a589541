// A person's settings, what a team sets for its people, and the key that an issuer's rule derives from a team.
import assert from "node:assert/strict";
import { admin, receiptOf } from "../support/admin.mjs";
import { CHAT, ask, beginStalled, issuersOf, must, openAlone, outcome, tokenOf } from "../support/bounds_world.mjs";
import { read } from "../support/client.mjs";
import { chat, until } from "../support/harness.mjs";

const UNSET = { budget: null, limits: null, until: null, disabled: false },
  LATER = "2099-01-01T00:00:00.000000Z";
const pathOf = (id, query) => `/admin/people/${encodeURIComponent(id)}?${query}`;
const patch = (world, id, body, query = "workspace=ours") => admin(world, "PATCH", pathOf(id, query), body);
const settingsOf = ({ budget, limits, until: end, disabled }) => ({ budget, limits, until: end, disabled });
const secretOf = (team) => `secret-of-people-of-${team}-0123456789`;
const use = (world, key, user, model = "m") =>
  ask(world, key, "POST", CHAT, chat(model, { max_tokens: 9 }), user && { "x-user": user });
const make = (world, kind, body) => must(admin(world, "POST", `/admin/${kind}`, body));
const audit = async (world, id) =>
  (await must(admin(world, "GET", `/admin/audit?object=${encodeURIComponent(id)}`))).data;

const settings = {
  async "a patch merges, is audited, and outlives a crash"(world) {
    const id = "https://id.example/a b+c#ä%40",
      first = await must(patch(world, id, { budget: { monthly_usd: 5 }, until: LATER }));
    assert.deepEqual(
      [first.id, first.workspace, first.team, first.budget.monthly_usd, first.limits, first.until],
      [id, "ours", null, 5, null, LATER],
    );
    await world.crash();
    const second = await must(patch(world, id, { budget: { daily_usd: 1 }, limits: { rpm: 7 }, disabled: true }));
    assert.deepEqual(
      [second.budget.monthly_usd, second.budget.daily_usd, second.limits.rpm, second.until, second.disabled],
      [5, 1, 7, LATER, true],
    );
    for (let n = 0; n < 2; n++)
      assert.deepEqual(settingsOf(await must(admin(world, "DELETE", pathOf(id, "workspace=ours")))), UNSET);
    assert.deepEqual(
      (await audit(world, id)).map(({ action, workspace, before, after }) => [action, workspace, before, after]),
      [
        ["person.delete", "ours", second, null],
        ["person.update", "ours", first, second],
        ["person.update", "ours", null, first],
      ],
    );
  },

  async "a map without an amount or a limit is not set"(world) {
    const empty = { budget: { reserve_output_tokens: 5, unbounded_reserve_usd: 1 }, limits: { rpm: 0, smooth: true } };
    assert.deepEqual(settingsOf(await must(patch(world, "empty", empty))), UNSET);
    assert.deepEqual(await audit(world, "empty"), []);
    assert.equal((await must(patch(world, "empty", { budget: { daily_usd: 0 } }))).budget.daily_usd, 0);
    assert.deepEqual(settingsOf(await must(patch(world, "empty", { budget: { daily_usd: null } }))), UNSET);
  },

  async "what is wrong is refused, and changes nothing"(world) {
    const bodies = [
      [{ budget: { daily_usd: 1, time_zone: "Europe/Berlin" } }, "invalid_value"],
      [{ budget: { models: [{ match: "m", daily_usd: -1 }] } }, "invalid_value"],
      [{ budget: { daily_usd: -1 } }, "invalid_value"],
      [{ until: "2001-01-01T00:00:00Z" }, "invalid_value"],
      [{ until: "soon" }, "invalid_value"],
      [{ disabled: "yes" }, "invalid_value"],
      [{ team: "red" }, "unknown_field"],
      [{ owner_birth_ns: 1 }, "unknown_field"],
      [[], "invalid_type"],
    ];
    for (const [body, code] of bodies)
      assert.equal(outcome(await patch(world, "wrong", body)), `400 ${code}`, JSON.stringify(body));
    const queries = {
      "workspace=none": "404 workspace_not_found",
      "team=none": "404 team_not_found",
      "team=": "404 team_not_found",
      "team=red&workspace=foreign-space": "404 team_not_found",
      "teams=red": "400 invalid_query",
    };
    for (const [query, expected] of Object.entries(queries))
      assert.equal(outcome(await patch(world, "wrong", { disabled: true }, query)), expected, query);
    for (const id of ["x".repeat(129), "a%00b", "a%0Ab", "%20a", "%FF"])
      assert.equal(
        outcome(await admin(world, "PATCH", `/admin/people/${id}`, { disabled: true })),
        "400 invalid_value",
        id,
      );
    assert.deepEqual(await audit(world, "wrong"), []);
  },

  async "at until the budget and the limits end for good, but not disabled"(world) {
    const brief = () =>
      patch(world, "brief", {
        budget: { daily_usd: 1 },
        limits: { rpm: 1 },
        disabled: true,
        until: new Date(Date.now() + 300).toISOString(),
      });
    await until(async () => (await brief()).status === 200, "a change that arrives before its end");
    await until(async () => (await must(patch(world, "brief", {}))).until === null, "the end");
    assert.deepEqual(settingsOf(await must(patch(world, "brief", { until: LATER }))), {
      ...UNSET,
      until: LATER,
      disabled: true,
    });
    assert.equal(outcome(await use(world, secretOf("red"), "brief")), "403 user_disabled");
  },

  async "it takes the role admin, and a team's admin sets only what holds in their team"(world) {
    const lead = await tokenOf(world, { teams: ["red"] }),
      head = await tokenOf(world, { workspaces: ["ours"] });
    const tries = [
      [lead, "", "403 out_of_bounds"],
      [lead, "workspace=ours", "403 out_of_bounds"],
      [lead, "team=sibling-team", "404 team_not_found"],
      [head, "workspace=foreign-space", "404 workspace_not_found"],
      [head, "team=foreign-team", "404 team_not_found"],
      [await tokenOf(world, { role: "developer" }), "", "403 role_missing"],
      [await tokenOf(world, { role: "billing" }), "", "403 role_missing"],
    ];
    for (const [token, query, expected] of tries)
      for (const [method, body] of [["PATCH", { disabled: true }], ["DELETE"]])
        assert.equal(outcome(await ask(world, token, method, pathOf("led", query), body)), expected, query);
    assert.equal((await must(ask(world, head, "PATCH", pathOf("led", ""), { limits: { rpm: 99 } }))).workspace, "ours");
    await must(patch(world, "led", { limits: { rpm: 98 } }, "team=sibling-team"));
    assert.deepEqual(settingsOf(await must(ask(world, lead, "PATCH", pathOf("led", "team=red"), { disabled: true }))), {
      ...UNSET,
      disabled: true,
    });
    const served = await Promise.all(
      ["red", "sibling-team", "foreign-team"].map((team) => use(world, secretOf(team), "led")),
    );
    assert.deepEqual(served.map(outcome), ["403 user_disabled", "200", "200"]);
    const seenBy = async (token) =>
      (await must(ask(world, token, "GET", "/admin/audit?object=led"))).data.map(({ after }) => after.team);
    assert.deepEqual([await seenBy(lead), await seenBy(head)], [["red"], ["red", "sibling-team", null]]);
    await must(patch(world, "led", { disabled: true }));
    await must(ask(world, lead, "PATCH", pathOf("led", "team=red"), { disabled: false }));
    assert.equal(outcome(await use(world, secretOf("red"), "led")), "403 user_disabled");
  },

  async "they are deleted with their team or workspace, and a new one with its id has none"(world) {
    const names = ["gone-1", "gone-2", "gone-3"];
    for (const [kind, query] of [
      ["teams", "team=brief"],
      ["workspaces", "workspace=brief"],
    ]) {
      await make(world, kind, { id: "brief" });
      for (const name of names) await must(patch(world, name, { disabled: true }, query));
      await must(admin(world, "PATCH", `/admin/${kind}/brief`, { display_name: "Brief" }));
      assert.equal((await must(patch(world, names[0], {}, query))).disabled, true);
      await must(admin(world, "DELETE", `/admin/${kind}/brief`));
      await make(world, `${kind}?force=true`, { id: "brief" });
      for (const name of names) {
        assert.deepEqual(settingsOf(await must(patch(world, name, {}, query))), UNSET);
        await until(
          async () => (await audit(world, name))[0].action === "person.delete",
          `the row of ${name} is deleted`,
        );
      }
    }
  },

  async "they wait for a team that leaves the file, and stay when the admin API takes it over"(world) {
    await must(patch(world, "moved", { disabled: true }, "team=sibling-team"));
    await world.reload({ teams: [{ id: "red", workspace: "ours" }], keys: [], identity: {} });
    await make(world, "teams", { id: "sibling-team", workspace: "ours" });
    assert.equal((await must(patch(world, "moved", {}, "team=sibling-team"))).disabled, true);
    await world.reload();
    assert.equal(outcome(await use(world, secretOf("sibling-team"), "moved")), "403 user_disabled");
  },
};

const teams = {
  async "a call must fit the models of its key and of its team"(world) {
    const made = await make(world, "teams", { id: "narrow", workspace: "ours", models: ["m", "stalled", "typo"] });
    assert.deepEqual(made.unmatched_models, ["typo"]);
    const { secret } = await make(world, "keys", {
      name: "narrow",
      workspace: "ours",
      team: "narrow",
      models: ["m", "n"],
    });
    const allowed = async () => {
      const listed = (await must(ask(world, secret, "GET", "/v1/models"))).data
        .map(({ id }) => id)
        .filter((id) => id !== "auto");
      for (const model of ["m", "n"])
        assert.equal(
          outcome(await use(world, secret, "ann", model)),
          listed.includes(model) ? "200" : "403 model_not_allowed",
        );
      return listed;
    };
    assert.deepEqual(await allowed(), ["m"]);
    await must(admin(world, "PATCH", "/admin/teams/narrow", { models: ["n"] }));
    assert.deepEqual(await allowed(), ["n"]);
    assert.equal((await receiptOf(world, (await use(world, secret, "ann", "auto")).id)).execution.model, "n");
    await world.restart();
    assert.deepEqual(await allowed(), ["n"]);
    const lead = await tokenOf(world, { teams: ["narrow"] });
    for (const body of [{ models: ["*"] }, { users: { limits: { rpm: 9 } } }])
      assert.equal(outcome(await ask(world, lead, "PATCH", "/admin/teams/narrow", body)), "403 out_of_bounds");
    await must(admin(world, "PATCH", "/admin/teams/narrow", { models: null }));
    assert.deepEqual(await allowed(), ["m", "n"]);
  },

  async "the file sets a team's models and users too"(world) {
    await world.reload({
      teams: [{ id: "red", workspace: "ours", models: ["n"], users: { limits: { rpd: 1 } } }],
      identity: {},
      keys: [{ name: "red", secret: secretOf("red"), workspace: "ours", team: "red" }],
    });
    const answers = [];
    for (const [user, model] of [
      ["una", "m"],
      ["uwe", "n"],
      ["uwe", "n"],
      ["uta", "n"],
    ])
      answers.push(outcome(await use(world, secretOf("red"), user, model)));
    await world.reload();
    assert.deepEqual(answers, ["403 model_not_allowed", "200", "429 rate_limit_exceeded", "200"]);
    for (const budget of [{ time_zone: "Europe/Berlin" }, { models: [{ match: "m", daily_usd: -1 }] }])
      assert.equal(
        outcome(await admin(world, "POST", "/admin/teams", { id: "zoned", users: { budget } })),
        "400 invalid_value",
      );
  },

  async "a patch of a team's or a workspace's users keeps what it does not name"(world) {
    for (const kind of ["teams", "workspaces"]) {
      await make(world, kind, {
        id: "deep",
        users: { budget: { daily_usd: 1, weekly_usd: 2, monthly_usd: 3 }, limits: { rpm: 5 } },
      });
      const change = { budget: { weekly_usd: null, monthly_usd: 4 }, limits: { rpd: 6 } };
      const { budget, limits } = (await must(admin(world, "PATCH", `/admin/${kind}/deep`, { users: change }))).users;
      assert.deepEqual(
        [budget.daily_usd, budget.weekly_usd, budget.monthly_usd, limits.rpm, limits.rpd],
        [1, null, 4, 5, 6],
        kind,
      );
    }
  },

  async "a rule's team gives its people a key that comes and goes with it"(world) {
    const rule = { claim: "groups", value: "blue", team: "blue", workspace: "ours", personal_keys: 1 },
      token = await world.issuer.token({ sub: "bea", groups: ["blue"] });
    const derived = async () => (await must(admin(world, "GET", "/admin/keys"))).data.filter(({ people }) => people);
    const expectMissing = async (key) => {
      const answer = await use(world, key);
      assert.equal(outcome(answer), "403 key_missing");
      assert.match(answer.json.error.message, /team 'blue'.* workspace 'ours'/);
    };
    await world.reload({ identity: issuersOf(world, { keys: [rule, { ...rule, value: "navy" }] }) });
    await expectMissing(token);
    await make(world, "teams", { id: "blue" });
    await expectMissing(token);
    await must(admin(world, "DELETE", "/admin/teams/blue?force=true"));
    await make(world, "teams", { id: "blue", workspace: "ours", models: ["m", "stalled"] });

    const [key, ...others] = await derived(),
      { secret, id } = await must(ask(world, token, "POST", "/v1/me/keys", { name: "laptop" }));
    assert.deepEqual(
      [key.team, key.workspace, key.secret_prefix, key.status, others],
      ["blue", "ours", null, "active", []],
    );
    for (const credential of [token, secret]) {
      const { key_id, team, user } = await receiptOf(world, (await use(world, credential)).id);
      assert.deepEqual(
        [key_id, team, user, outcome(await use(world, credential, null, "n"))],
        [key.id, "blue", "bea", "403 model_not_allowed"],
      );
    }
    for (const [query, ids] of [
      ["user=bea&team=blue", [id]],
      ["user=bo", []],
      ["team=red", []],
    ])
      assert.deepEqual(
        (await must(admin(world, "GET", `/admin/personal-keys?${query}`))).data.map((each) => each.id),
        ids,
        query,
      );
    for (const [method, tail, body] of [
      ["PATCH", "", { disabled: true }],
      ["POST", "/rotate"],
      ["DELETE", ""],
    ])
      assert.equal(outcome(await admin(world, method, `/admin/keys/${key.id}${tail}`, body)), "409 derived_from_team");
    assert.equal(outcome(await use(world, key.id)), "401 invalid_api_key");

    const stalled = read(beginStalled(world, token));
    await until(async () => (await must(admin(world, "GET", "/admin/calls"))).data.length, "the call is in flight");
    await must(admin(world, "DELETE", "/admin/teams/blue?force=true"));
    assert.deepEqual([outcome(await stalled), await derived()], ["401 revoked_api_key", []]);
    for (const credential of [token, secret]) await expectMissing(credential);
    await make(world, "teams", { id: "blue", workspace: "ours" });
    await world.reload({ identity: issuersOf(world, { keys: [rule, { team: "red", workspace: "ours" }] }) });
    assert.equal((await receiptOf(world, (await use(world, secret)).id)).key_id, key.id);
    assert.equal((await receiptOf(world, (await use(world, await world.issuer.token({ sub: "rex" }))).id)).team, "red");
  },
};

export const suites = [{ name: "people's settings", open: openAlone, tests: { ...settings, ...teams } }];
