// Whatever is inherited is inherited field by field, so that setting one field lifts no other.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { CHAT, ask, must, openAlone, outcome } from "../support/bounds_world.mjs";
import { chat, until } from "../support/harness.mjs";

let serial = 0;
const make = (world, list, body) => must(admin(world, "POST", `/admin/${list}`, body));
const change = (world, path, body) => must(admin(world, "PATCH", `/admin/${path}`, body));
const schemasOf = async (world) => (await must(admin(world, "GET", "/openapi.json"))).components.schemas;

// A workspace with a team and a key, and the four places that a person inherits from, the weakest first.
async function place(world) {
  const id = `place-${++serial}`;
  await make(world, "workspaces", { id, users: { header: "x-user" } });
  await make(world, "teams", { id, workspace: id });
  const key = await make(world, "keys", { name: id, workspace: id, team: id });
  const person = `people/ada?workspace=${id}`;
  return {
    id,
    key,
    use: async (more) =>
      outcome(await ask(world, key.secret, "POST", CHAT, chat("m", { max_tokens: 9, ...more }), { "x-user": "ada" })),
    inForce: async () =>
      Object.fromEntries(
        (await must(admin(world, "GET", `/admin/${person}&team=${id}`))).in_force.map(({ field, value, source }) => [
          field,
          `${value} ${source}`,
        ]),
      ),
    set: {
      workspace: (users) => change(world, `workspaces/${id}`, { users }),
      team: (users) => change(world, `teams/${id}`, { users }),
      own_in_team: (own) => change(world, `${person}&team=${id}`, own),
      own: (own) => change(world, person, own),
    },
  };
}

const BOUNDS = {
  budget: ["daily_usd", "weekly_usd", "monthly_usd", "per_request_usd"],
  limits: ["rpm", "rph", "rpd", "tpm", "concurrency"],
};
const NO_BOUNDS = {
  budget: ["unbounded_reserve_usd", "reserve_output_tokens", "time_zone", "models", "unlimited"],
  limits: ["smooth", "tpm_counts_cached", "unlimited"],
};

// What a key inherits from its workspace besides: a setting that shows in a call, and another field of the same map.
const OVERRIDES = {
  routing: [{ blocked_models: ["m"] }, { max_wait_ms: 5 }, "403 model_not_allowed"],
  guardrails: [{ max_input_bytes: 10 }, { deny_patterns: ["absent"] }, /^4/],
  cache: [{ cache_enabled: true }, { ttl_seconds: 500 }],
};
const ADDED = ["budget", "limits", "retention"]; // A key's apply besides its workspace's.
const BY_NAME = ["tags"]; // access/team_policy shows that a team's and a key's are merged by name.

const tests = {
  async "the walks have every field of a person, and every map that a key shares with its workspace"(world) {
    const schemas = await schemasOf(world);
    for (const [part, name] of Object.entries({ budget: "PersonBudgetSettings", limits: "PersonLimitSettings" }))
      assert.deepEqual(Object.keys(schemas[name].properties).sort(), [...BOUNDS[part], ...NO_BOUNDS[part]].sort());
    const { id, key } = await place(world);
    const isMap = (value) => value?.constructor === Object;
    const [team, workspace] = await Promise.all(
      ["teams", "workspaces"].map((list) => must(admin(world, "GET", `/admin/${list}/${id}`))),
    );
    const shared = Object.keys(key).filter((name) => isMap(workspace[name]) || isMap(team[name]));
    assert.deepEqual(shared.sort(), [...Object.keys(OVERRIDES), ...ADDED, ...BY_NAME].sort());
  },

  async "each field of a person is set, lifted and given back alone, at each level"(world) {
    const { set, use, inForce } = await place(world);
    const all = (part) => Object.fromEntries(BOUNDS[part].map((field) => [field, 1000]));
    await set.workspace({ budget: all("budget"), limits: all("limits") });
    await set.own_in_team({ disabled: true }); // so that they are listed
    await set.own_in_team({ disabled: false, until: "2099-01-01T00:00:00Z" });
    const inherited = await inForce();
    assert.equal(Object.keys(inherited).length, 9);
    for (const level of ["team", "own_in_team", "own"])
      for (const [part, fields] of Object.entries(BOUNDS))
        for (const field of fields) {
          await set[level]({ [part]: { [field]: 7 } });
          assert.deepEqual(await inForce(), { ...inherited, [field]: `7 ${level}` });
          await set[level]({ [part]: { unlimited: [field] } });
          assert.deepEqual({ ...(await inForce()), [field]: inherited[field] }, inherited);
          assert.equal((await inForce())[field], undefined);
          await set[level]({ [part]: { [field]: null } });
          assert.deepEqual(await inForce(), inherited);
        }
    assert.equal(await use(), "200");
  },

  async "a cap for one request leaves the monthly budget, and a limit at once leaves the hourly one"(world) {
    const { set, use } = await place(world);
    await set.team({ budget: { monthly_usd: 0 } });
    await set.own({ budget: { per_request_usd: 5 } });
    assert.match(await use(), /^402/);
    await set.own({ budget: { unlimited: ["monthly_usd"] } });
    await world.restart();
    assert.equal(await use(), "200");
    await set.team({ limits: { rph: 1 } });
    await set.own({ limits: { concurrency: 3 } });
    await use();
    assert.match(await use(), /^429/);
  },

  async "a key's field leaves its workspace's others"(world) {
    for (const [part, [inherited, own, refusal]] of Object.entries(OVERRIDES)) {
      const { id, key, use } = await place(world);
      await change(world, `workspaces/${id}`, { [part]: inherited });
      await change(world, `keys/${key.id}`, { [part]: own });
      if (refusal) {
        assert.match(await use(), new RegExp(refusal), part);
        continue;
      }
      const again = () => ask(world, key.secret, "POST", CHAT, chat("m", { max_tokens: 900, temperature: 0 }));
      await until(async () => (await again()).headers["x-gateway-cache"] === "hit", "the cache is still on");
    }
  },
};

export const suites = [{ name: "inheritance", open: openAlone, tests }];
