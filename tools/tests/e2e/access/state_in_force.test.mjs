// What the admin API shows is what calls meet, and what a row shows finds that row.
import assert from "node:assert/strict";
import { admin, receiptOf } from "../support/admin.mjs";
import { CHAT, ask, furnish, must, openAlone, openTogether, tokenOf } from "../support/bounds_world.mjs";
import { MASTER_KEY, chat } from "../support/harness.mjs";

const get = (node, path) => must(admin(node, "GET", `/admin/${path}`));
const send = (node, method, path, body) => must(admin(node, method, `/admin/${path}`, body));
const use = (node, { secret }, model = "m") => ask(node, secret, "POST", CHAT, chat(model, { max_tokens: 9 }));

// For each list: what its rows show for each of its filters.
const ofPlace = { workspace: (row) => row.workspace, team: (row) => row.team };
const FILTERS = {
  audit: {
    action: (row) => row.action,
    object: (row) => [row.object, row.after?.name],
    workspace: (row) => (row.action.startsWith("balance.") ? row.object : row.workspace),
    actor: ({ actor }) => [actor.id, actor.name ?? actor.kind.replace("_", " ")],
  },
  keys: {
    ...ofPlace,
    user: (row) => row.user,
    status: (row) => row.status,
    ids: (row) => row.id,
    search: (row) => [row.name, row.id, row.secret_prefix],
  },
  "personal-keys": { ...ofPlace, user: (row) => row.user },
  people: { ...ofPlace, search: (row) => [row.id, row.name] },
  teams: { workspace: ofPlace.workspace },
  connections: { workspace: ofPlace.workspace },
  projects: { workspace: ofPlace.workspace, kind: (row) => row.kind },
  workspaces: {},
  tokens: {},
};
const NO_FILTERS = ["limit", "cursor", "order", "format", "node", "source", "since", "until"];

const everywhere = {
  async "a provider that is disabled at one node gets no call from another"(world) {
    const [first, last] = [world.nodes[0], world.nodes.at(-1)];
    const key = await send(first, "POST", "keys", { name: "k", workspace: "ours" });
    for (const [verb, status] of [
      ["disable", 503],
      ["enable", 200],
    ]) {
      await send(first, "POST", `deployments/${verb}`, { deployment: "mock" });
      assert.equal((await use(last, key)).status, status);
    }
  },

  async "an admin who only made a key is listed, and a member whom a lead offboarded is disabled"(world) {
    const [first, last] = [world.nodes[0], world.nodes.at(-1)];
    const token = await world.issuer.token({ sub: "maker", groups: ["platform"] });
    const { id } = await must(ask(first, token, "POST", "/admin/keys", { name: "made", workspace: "ours" }));
    await send(last, "PATCH", `keys/${id}`, { name: "renamed" });
    for (const node of [first, last]) assert.equal((await get(node, "people?search=maker")).data[0]?.status, "active");
    const { label } = await furnish(world, "red"),
      lead = await tokenOf(world, { teams: ["red"] });
    await must(ask(first, lead, "POST", `/admin/people/${label}-user/offboard?team=red`));
    const path = `/admin/people?search=${label}-user`;
    for (const { data } of [await must(ask(last, lead, "GET", path)), await must(admin(last, "GET", path))])
      assert.deepEqual(
        data.map(({ status }) => status),
        ["disabled"],
      );
  },
};

const tests = {
  ...everywhere,

  async "each filter of each list finds a row by what the row shows"(world) {
    const { project } = await furnish(world, "red");
    await send(world, "PUT", `projects/${project}/endpoints/more`, { model: "m" });
    await send(world, "POST", "workspaces/ours/deposits", { amount_usd: 1 });
    await send(world, "POST", "keys", { name: "a b&c+d/é", workspace: "ours", user: "e f&g+h@é" });
    const { paths } = await must(admin(world, "GET", "/openapi.json"));
    for (const [list, filters] of Object.entries(FILTERS)) {
      const described = paths[`/admin/${list}`].get.parameters.map(({ name }) => name);
      assert.deepEqual(
        described.filter((name) => !NO_FILTERS.includes(name)).sort(),
        Object.keys(filters).sort(),
        list,
      );
      for (const row of (await get(world, `${list}?limit=1000`)).data)
        for (const [name, shown] of Object.entries(filters))
          for (const text of [shown(row)].flat().filter(Boolean)) {
            const { data } = await get(world, `${list}?limit=1000&${name}=${encodeURIComponent(text)}`);
            assert.ok(
              data.some(({ id }) => id === row.id),
              `${list}?${name}=${text}`,
            );
          }
    }
  },

  async "a key's standing has the budget that binds it, and follows a change at once"(world) {
    await send(world, "POST", "teams", { id: "tight", workspace: "ours", budget: { monthly_usd: 2 } });
    const key = await send(world, "POST", "keys", {
      name: "k",
      workspace: "ours",
      team: "tight",
      budget: { daily_usd: 5 },
    });
    const standing = async () => (await get(world, `standing?keys=${key.id},vk_none`)).data[0];
    const { cost } = await receiptOf(world, (await use(world, key)).id);
    const { refused, budget } = await standing();
    assert.deepEqual([refused, budget.scope, budget.id, budget.window], [null, "team", "tight", "monthly"]);
    assert.ok(Math.abs(2 - cost.total_usd - budget.left_usd) < 1e-9 && cost.total_usd > 0);
    for (const [path, body, expected, status] of [
      ["teams/tight", { budget: { monthly_usd: cost.total_usd } }, "budget", 402],
      ["teams/tight", { budget: null }, null, 200],
      [`keys/${key.id}`, { disabled: true }, "disabled", 401],
    ]) {
      await send(world, "PATCH", path, body);
      assert.deepEqual([(await standing()).refused, (await use(world, key)).status], [expected, status]);
    }
  },

  async "after a restart, a key's standing has the budget of an owner who has not called since"(world) {
    const keys = [];
    for (const user of ["spent", "thrifty"]) {
      const key = await send(world, "POST", "keys", { name: "k", workspace: "ours", user });
      const { cost } = await receiptOf(world, (await use(world, key)).id);
      const budget = { monthly_usd: user === "spent" ? cost.total_usd : 1 };
      await send(world, "PATCH", `people/${user}?workspace=ours`, { budget });
      keys.push(key);
    }
    const standing = async () => (await get(world, `standing?keys=vk_none,${keys.map(({ id }) => id)}`)).data;
    const before = await standing();
    assert.deepEqual(
      before.map(({ refused, budget }) => [refused, budget.id]),
      [
        ["budget", "spent"],
        [null, "thrifty"],
      ],
    );
    await world.restart();
    assert.deepEqual(await standing(), before);
    assert.deepEqual([(await use(world, keys[0])).status, (await use(world, keys[1])).status], [402, 200]);
  },

  async "keys and their budgets are found by ids, within the admin's bounds"(world) {
    const make = async (team) =>
      (await send(world, "POST", "keys", { name: "k", workspace: "ours", team, budget: { daily_usd: 5 } })).id;
    const [red, other, loose] = [await make("red"), await make("red"), await make()];
    const lead = await tokenOf(world, { teams: ["red"] });
    const found = async (token, path) =>
      (await must(ask(world, token, "GET", `/admin/${path}`))).data
        .filter(({ scope = "key" }) => scope === "key")
        .map(({ id }) => id);
    for (const path of ["keys?ids=", "budgets?keys="]) {
      const both = path + encodeURIComponent([loose, "vk_none", red].join());
      assert.deepEqual([await found(MASTER_KEY, both), await found(lead, both)], [[loose, red], [red]]);
      assert.deepEqual(await found(MASTER_KEY, path), []);
      assert.equal((await admin(world, "GET", `/admin/${path}${Array(101).fill(other)}`)).status, 400);
    }
    const shared = (await get(world, "budgets")).data.filter(({ scope }) => scope !== "key");
    assert.deepEqual((await get(world, "budgets?keys=")).data, shared);
  },

  async "what if finds no difference in the calls of an endpoint that is gone"(world) {
    await send(world, "POST", "projects", { id: "brief", workspace: "ours", endpoints: [{ slug: "e", model: "m" }] });
    const key = await send(world, "POST", "keys", { name: "k", workspace: "ours" });
    const since = new Date().toISOString();
    const answer = await ask(world, key.secret, "POST", "/api/brief/e", {
      messages: [{ role: "user", content: "Hello." }],
    });
    assert.equal(answer.status, 200, `${answer.body}`);
    await receiptOf(world, answer.id);
    await send(world, "DELETE", "projects/brief");
    const report = await send(world, "POST", "what-if", { since });
    assert.deepEqual(report.differences, []);
  },

  async "what if finds no difference in the calls of a key or a team that has left the file"(world) {
    const secret = "secret-of-a-brief-key-0123456789";
    const edit = async (...changes) =>
      send(world, "PATCH", "config?force=true", { version: (await get(world, "config")).version, changes });
    await edit(
      { op: "add", path: ["teams"], value: { id: "brief", workspace: "ours" } },
      { op: "add", path: ["keys"], value: { name: "brief", secret, workspace: "ours" } },
    );
    const member = await send(world, "POST", "keys", { name: "k", workspace: "ours", team: "brief" }),
      since = new Date().toISOString();
    for (const key of [{ secret }, member])
      assert.equal((await receiptOf(world, (await use(world, key)).id)).status, 200);
    await edit({ op: "remove", path: ["teams", "id=brief"] }, { op: "remove", path: ["keys", "name=brief"] });
    assert.deepEqual((await send(world, "POST", "what-if", { since })).differences, []);
  },
};

export const suites = [
  { name: "state in force", open: openAlone, tests },
  { name: "state in force in a cluster", open: openTogether, tests: everywhere },
];
