// A person in several teams chooses which one pays, and a lead of several administers them all.
import assert from "node:assert/strict";
import { admin, receiptOf } from "../support/admin.mjs";
import { CHAT, ask, must, outcome } from "../support/bounds_world.mjs";
import { MASTER_KEY, chat, run } from "../support/harness.mjs";
import { keyRule, openCompany, signIn } from "../support/company_world.mjs";

const create = (world, token, team) => ask(world, token, "POST", "/v1/me/keys", { name: "laptop", team });
const use = (world, secret) => ask(world, secret, "POST", CHAT, chat("m", { max_tokens: 9 }));
const payer = async (world, secret) => (await receiptOf(world, (await use(world, secret)).id)).team;
const choices = async (world, key) => (await must(ask(world, key, "GET", "/v1/me"))).teams;
const lead = (team, more) => ({ claim: "groups", value: `${team}-leads`, role: "admin", teams: [team], ...more });

const tests = {
  async "a key charges the chosen team, also after a renewal and a restart"(world) {
    const token = await signIn(world, "ada", ["mobile", "web", "lab"]);
    assert.deepEqual(await choices(world, token), ["web", "mobile", "lab"]);
    const keys = [];
    for (const team of [undefined, "mobile", "lab"]) keys.push(await must(create(world, token, team)));
    assert.deepEqual(
      keys.map(({ team, workspace, team_chosen }) => [team, workspace, team_chosen]),
      [
        ["web", "default", false],
        ["mobile", "default", true],
        ["lab", "research", true],
      ],
    );
    for (const { id } of keys) await must(ask(world, token, "POST", `/v1/me/keys/${id}/renew`));
    await world.restart();
    for (const { secret, team } of keys) assert.equal(await payer(world, secret), team);
    assert.deepEqual(await choices(world, keys[0].secret), []);
  },

  async "no other team can be chosen, nor one where the person is disabled"(world) {
    const token = await signIn(world, "bob", ["web", "mobile"]);
    await must(admin(world, "PATCH", "/admin/people/bob?team=mobile", { disabled: true }));
    assert.deepEqual(await choices(world, token), ["web"]);
    for (const team of ["lab", "mobile", "nowhere", "", "web\0", 1, ["web"]])
      assert.equal(outcome(await create(world, token, team)), "400 invalid_value", JSON.stringify(team));
    assert.deepEqual((await must(ask(world, token, "GET", "/v1/me/keys"))).data, []);
  },

  async "somebody who is disabled in their first team still makes keys for the second"(world) {
    const token = await signIn(world, "bea", ["web", "mobile"]);
    await must(admin(world, "PATCH", "/admin/people/bea?team=web", { disabled: true }));
    assert.deepEqual(await choices(world, token), ["mobile"]);
    assert.equal(await payer(world, (await must(create(world, token))).secret), "mobile");
    assert.equal(outcome(await use(world, token)), "403 user_disabled");
    await must(admin(world, "PATCH", "/admin/people/bea?team=mobile", { disabled: true }));
    assert.equal(outcome(await create(world, token)), "403 user_disabled");
  },

  async "offboarding also stops the token of somebody whose only key is of another workspace"(world) {
    const token = await signIn(world, "leaver", ["web", "lab"]),
      { secret } = await must(create(world, token, "lab"));
    const limited = await must(
      admin(world, "POST", "/admin/tokens", { name: "t", role: "admin", workspaces: ["research"] }),
    );
    const { data } = await must(ask(world, limited.secret, "GET", "/admin/people?search=leaver"));
    assert.deepEqual(
      data.map(({ workspace }) => workspace),
      ["research"],
    );
    const env = { TOLLGATE_URL: world.base, TOLLGATE_MASTER_KEY: MASTER_KEY };
    const { code, stderr } = await run(`${world.build}/tollgate`, ["people", "offboard", "leaver", "--yes"], env);
    assert.equal(code, 0, stderr);
    assert.deepEqual(
      [outcome(await use(world, secret)), outcome(await create(world, token))],
      ["401 invalid_api_key", "403 user_disabled"],
    );
  },

  async "offboarding from one workspace names the keys that work in another, to an admin who sees them"(world) {
    const token = await signIn(world, "fay", ["web", "lab"]);
    await must(create(world, token));
    const { id, secret } = await must(create(world, token, "lab"));
    const limited = await must(
      admin(world, "POST", "/admin/tokens", { name: "t", role: "admin", workspaces: ["default"] }),
    );
    const named = async (key) =>
      (await must(ask(world, key, "POST", "/admin/people/fay/offboard?workspace=default", {}))).still_works.filter(
        (each) => each.id,
      );
    assert.deepEqual(await named(limited.secret), []);
    const left = await named(MASTER_KEY);
    assert.deepEqual([left.map((each) => each.id), await payer(world, secret)], [[id], "lab"]);
    assert.match(left[0].message, /"laptop" in the workspace research/);
  },

  async "offboarding revokes a key where it calls now, whether its owner or the rules have moved it"(world) {
    const tokenOf = (sub, groups, iat) => world.issuer.token({ sub, groups, azp: "dashboard", iat });
    const moved = await must(create(world, await tokenOf("gus", ["web"], 1))),
      reordered = await must(create(world, await tokenOf("hal", ["web", "mobile"], 1))),
      spared = await must(create(world, await tokenOf("hal", ["web", "mobile"], 1), "web"));
    await world.configure({}, { client_id: "dashboard", keys: ["mobile", "web", "lab"].map(keyRule) });
    await must(ask(world, await tokenOf("gus", ["lab"], 2), "GET", "/v1/me"));
    for (const [{ user, secret }, team, place] of [
      [moved, "lab", "workspace=research"],
      [reordered, "mobile", "team=mobile"],
    ]) {
      assert.equal(await payer(world, secret), team);
      await must(admin(world, "POST", `/admin/people/${user}/offboard?${place}`, {}));
      await must(admin(world, "PATCH", `/admin/people/${user}?${place}`, { disabled: false }));
      assert.equal(outcome(await use(world, secret)), "401 invalid_api_key", user);
    }
    assert.equal(await payer(world, spared.secret), "web");
    await world.configure();
  },

  async "a key stops when no rule gives its team, and no choice passes by a first rule without keys"(world) {
    const token = await signIn(world, "cyd", ["web", "mobile"]),
      { id, secret } = await must(create(world, token, "mobile"));
    const renewed = await ask(world, await signIn(world, "cyd", ["web"]), "POST", `/v1/me/keys/${id}/renew`);
    assert.equal(outcome(renewed), "409 key_not_renewable");
    const other = await signIn(world, "cyn", ["web", "mobile"]),
      chosen = await must(create(world, other, "mobile"));
    await world.configure({}, { keys: [keyRule("web")] });
    const refused = await use(world, chosen.secret);
    assert.equal(outcome(refused), "403 key_missing");
    assert.match(refused.json.error.message, /team 'mobile'/);
    await world.configure({}, { keys: [{ ...keyRule("web"), personal_keys: 0 }, keyRule("mobile")] });
    assert.equal(outcome(await use(world, secret)), "403 key_missing");
    assert.deepEqual(await choices(world, other), []);
    assert.equal(outcome(await create(world, other, "mobile")), "403 personal_keys_off");
    await world.configure();
  },

  async "with continue, later rules of the same role add their teams, and nothing else"(world) {
    const token = await signIn(world, "dan", ["web-leads", "mobile-leads", "lab-leads", "platform"]);
    const teams = async (key) => (await must(ask(world, key, "GET", "/admin/teams"))).data.map(({ id }) => id).sort();
    const later = [
      lead("lab", { role: "viewer" }),
      { claim: "groups", value: "platform", role: "admin" },
      lead("mobile"),
    ];
    await world.configure({}, { roles: [lead("web"), ...later] });
    assert.deepEqual(await teams(token), ["web"]);
    await world.configure({}, { roles: [lead("web", { continue: true }), ...later] });
    assert.deepEqual(await teams(token), ["mobile", "web"]);
    await must(ask(world, token, "POST", "/admin/keys", { name: "k", team: "mobile" }));
    assert.deepEqual(await teams(await signIn(world, "eve", ["web-leads"])), ["web"]);
    await assert.rejects(world.configure({}, { roles: [{ role: "admin", continue: true }] }), /add only teams/);
    await world.configure();
  },
};

export const suites = [{ name: "people in several teams", open: openCompany, tests }];
