// Lists of allowed and blocked models, and the names by which their entries mean a model.
import assert from "node:assert/strict";
import { MASTER_KEY, chat, post, run } from "../support/harness.mjs";
import { chatAnswer, openWithProvider } from "../support/own_provider.mjs";

const SETTINGS = `  - { name: azure, kind: openai_compatible, base_url: "PROVIDER_URL/v1" }
models:
  - { id: openai/gpt-4o, provider: openai, upstream_model: gpt-4o, aliases: [smart] }
  - { id: azure/gpt-4o, provider: azure, upstream_model: gpt-4o }
  - { id: team-chat, provider: openai, upstream_model: o9 }
  - { id: azure/team-chat, provider: azure, upstream_model: o9, aliases: [team-secret] }
routing: { blocked_models: [gone] }
teams: [{ id: search, budget: { models: [{ match: "*opsu*", monthly_usd: 1 }, { match: smart, monthly_usd: 1 }] } }]
keys: [{ name: misspelt, secret: misspelt-key-for-tests-0123456789, models: [gpt-4p, gpt-4o, "sm*"] }]
`;
const NAMES = {
  "openai/gpt-4o": ["gpt-4o", "smart"],
  "azure/gpt-4o": [],
  "team-chat": ["openai/o9"],
  "azure/team-chat": ["team-secret", "azure/o9"],
};
const IDS = Object.keys(NAMES);

// The ids that a key may call. Each name of a model, and /v1/models, have to agree.
async function reach(world, settings) {
  const { secret: key } = await world.admin("POST", "/admin/keys", { name: "k", ...settings });
  const listed = (
    await (await fetch(`${world.base}/v1/models`, { headers: { authorization: `Bearer ${key}` } })).json()
  ).data.map(({ id }) => id);
  for (const id of IDS)
    for (const name of [id, ...NAMES[id]]) {
      const answer = await post(world, "/v1/chat/completions", chat(name), { key });
      assert.equal(
        answer.status,
        listed.includes(id) ? 200 : 403,
        `${JSON.stringify(settings)}, ${name}: ${await answer.text()}`,
      );
    }
  return listed;
}

const tests = {
  async "an entry allows the model that its name reaches, and a glob on ids no other"(world) {
    for (const [entry, ids] of [
      ["gpt-4o", ["openai/gpt-4o"]],
      ["smart", ["openai/gpt-4o"]],
      ["gpt-4*", ["openai/gpt-4o"]],
      ["openai/o9", ["team-chat"]],
      ["openai/*", ["openai/gpt-4o"]],
      ["team-*", ["team-chat"]],
      ["team-chat", ["team-chat"]],
      ["*/gpt-4o", IDS.slice(0, 2)],
      ["gpt-4p", []],
    ]) {
      assert.deepEqual(await reach(world, { models: [entry] }), ids, entry);
      assert.deepEqual(await reach(world, { routing: { allowed_models: [entry] } }), ids, entry);
    }
    await world.admin("POST", "/admin/workspaces", {
      id: "narrow",
      routing: { allowed_models: ["smart", "team-chat"], blocked_models: ["openai/o9"] },
    });
    assert.deepEqual(await reach(world, { workspace: "narrow" }), ["openai/gpt-4o"]);
  },

  async "an entry blocks every model that has such a name"(world) {
    for (const [entry, ids] of [
      ["gpt-4o", IDS.slice(0, 2)],
      ["smart", ["openai/gpt-4o"]],
      ["team-*", IDS.slice(2)],
      ["team-chat", IDS.slice(2)],
      ["o9", IDS.slice(2)],
      ["azure/o9", ["azure/team-chat"]],
    ])
      assert.deepEqual(
        await reach(world, { routing: { blocked_models: [entry] } }),
        IDS.filter((id) => !ids.includes(id)),
        entry,
      );
  },

  async "an entry that matches no model is a warning"(world) {
    const checked = await run(`${world.build}/tollgate`, ["check", "-c", world.gateway.file]);
    assert.equal(checked.code, 0, checked.stdout);
    for (const said of [checked.stderr, world.gateway.child.output().replaceAll('\\"', '"')])
      assert.deepEqual(said.match(/(routing|team \w+|key \w+): \S+ in \S+ matches no model/g), [
        'routing: "gone" in blocked_models matches no model',
        'team search: "*opsu*" in budget.models matches no model',
        'key misspelt: "gpt-4p" in models matches no model',
      ]);
    const made = await world.admin("POST", "/admin/keys", {
      name: "k",
      models: ["gpt-4p", "smart"],
      routing: { blocked_models: ["x*"] },
    });
    assert.deepEqual(made.unmatched_models, ["gpt-4p", "x*"]);
    assert.equal(
      (await world.admin("PATCH", `/admin/keys/${made.id}`, { models: ["gpt-4o"] })).unmatched_models,
      undefined,
    );
    const budget = {
      models: [
        { match: "smart", daily_usd: 1 },
        { match: "*opsu*", daily_usd: 1 },
      ],
    };
    for (const [kind, name] of [
      ["keys", "name"],
      ["teams", "id"],
      ["workspaces", "id"],
    ])
      assert.deepEqual(
        (await world.admin("POST", `/admin/${kind}`, { [name]: "bounded", budget })).unmatched_models,
        ["*opsu*"],
        kind,
      );
    const created = await run(
      `${world.build}/tollgate`,
      ["keys", "create", "--name", "x", "--model", "gpt-4p", "--url", world.base],
      { TOLLGATE_MASTER_KEY: MASTER_KEY },
    );
    assert.match(created.stderr, /warning: no model matches: "gpt-4p"/);
  },
};

const PUBLIC = `models:
  - { id: one, provider: openai, upstream_model: o1, public_name: "claude-*" }
  - { id: two, provider: openai, upstream_model: o2, public_name: Team chat }
`;

const publicNames = {
  async "a glob matches the name that /v1/models lists"(world) {
    for (const [entry, statuses] of [
      ["claude-*", [200, 403]],
      ["Team *", [403, 200]],
    ])
      for (const [list, expected] of [
        ["allowed_models", statuses],
        ["blocked_models", statuses.toReversed()],
      ]) {
        const { secret: key, unmatched_models } = await world.admin("POST", "/admin/keys", {
          name: "k",
          routing: { [list]: [entry] },
        });
        const answers = await Promise.all(
          ["claude-x", "Team chat"].map((name) => post(world, "/v1/chat/completions", chat(name), { key })),
        );
        assert.deepEqual(
          [answers.map(({ status }) => status), unmatched_models],
          [expected, undefined],
          `${entry} in ${list}`,
        );
      }
  },
};

export const suites = [
  {
    name: "lists and public names",
    open: (build) => openWithProvider(build, () => chatAnswer("Hello."), PUBLIC),
    tests: publicNames,
  },
  {
    name: "lists of models",
    open: async (build) => ({ build, ...(await openWithProvider(build, () => chatAnswer("Hello."), SETTINGS)) }),
    tests,
  },
];
