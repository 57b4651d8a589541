// Law 4: an edit changes only what it names, and an edit and its undoing change nothing.
// The objects have all the settings that the table of features gives them, and each of those is edited by each means.
import assert from "node:assert/strict";
import { fetchWhole } from "../support/client.mjs";
import { chat } from "../support/harness.mjs";
import { judge } from "./breaches.mjs";
import { MODELS, PERSON, PLAIN, isMap, merge, withCompany } from "./company.mjs";
import { chosenSeeds, draw, mapSome } from "./draws.mjs";
import { settingsOf } from "./history.mjs";
import { FEATURES } from "./table/features.mjs";

const SEEDS = chosenSeeds() ?? [1];

// The API takes neither a hook's secrets nor private addresses, and a call could not satisfy what these require.
const NOT_STORED = /^(hooks|webhook_url|auto_reload|secret|required|user|plan|residency|team|agents)$/;
const storable = (fields) =>
  JSON.parse(JSON.stringify(fields, (name, value) => (NOT_STORED.test(name) ? undefined : value)));

const ALL = settingsOf(FEATURES),
  BASE = { ...PLAIN, workspaces: {}, teams: {}, keys: {} };

// `path` is the object's in the admin API. One with `declare` can be in the file too, and one with `update` has that command.
const OBJECTS = [
  {
    name: "a workspace",
    fields: storable(ALL.workspaces.default),
    path: () => "/workspaces/shop",
    declare: (fields) => ({ workspaces: { shop: fields } }),
    steps: ["workspaces", "id=shop"],
  },
  {
    name: "a team",
    fields: storable(ALL.teams.web),
    path: () => "/teams/web",
    declare: (fields) => ({ teams: { web: { workspace: "shop", ...fields } } }),
    steps: ["teams", "id=web"],
    update: () => ["teams", "update", "web"],
  },
  {
    name: "a key",
    fields: storable(ALL.keys.app),
    path: ({ key }) => `/keys/${key.id}`,
    update: ({ key }) => ["keys", "update", key.id],
  },
  {
    name: "a person",
    fields: FEATURES.find(({ person }) => person).person,
    path: () => `/people/${PERSON.email}?workspace=shop`,
    update: () => ["people", "update", PERSON.email, "--workspace", "shop"],
  },
  ...["routing", "guardrails", "cache"].map((section) => ({
    name: `the section ${section}`,
    fields: storable({
      ...ALL[section],
      rules: undefined,
      breaker: undefined,
      retries: undefined,
      semantic: undefined,
    }),
    path: () => `/${section}`,
    declare: (fields) => ({ [section]: fields }),
    steps: [section],
  })),
];

// Pairs of a path and a value that is no map.
const leavesOf = (value, path = []) =>
  isMap(value) ? Object.entries(value).flatMap(([name, inner]) => leavesOf(inner, [...path, name])) : [[path, value]];
const nested = (path, value) => path.reduceRight((inner, name) => ({ [name]: inner }), value);

// Another value of the same type. The gateway may refuse it, and must then change nothing.
function otherThan(value) {
  if (typeof value === "boolean") return !value;
  if (typeof value === "number") return value > 1 ? value - 1 : value / 2 || 1;
  return Array.isArray(value) ? value.slice(1) : `${value}2`;
}

const FLAGS = {
  ...Object.fromEntries(["daily", "weekly", "monthly"].map((window) => [`budget.${window}_usd`, `--${window}-usd`])),
  ...Object.fromEntries(["rpm", "rph", "rpd", "tpm", "concurrency"].map((limit) => [`limits.${limit}`, `--${limit}`])),
  "budget.per_request_usd": "--per-request-usd",
  "users.budget.monthly_usd": "--user-monthly-usd",
  "people_key.runs.max_calls": "--run-max-calls",
  "runs.max_calls": "--run-max-calls",
};

// `edit(company, object, path, value)` resolves with a function that undoes it, or with nothing if it was refused.
// With `isInFile`, the file declares the stored objects by their names alone.
const MEANS = [
  {
    name: "the admin API",
    takes: () => true,
    async edit(company, object, path, value, old) {
      const { status } = await company.admin("PATCH", object.path(company), nested(path, value));
      return status === 200 && (() => company.api("PATCH", object.path(company), nested(path, old)));
    },
  },
  {
    name: "a command",
    takes: (object, path) => object.update && FLAGS[path.join(".")],
    async edit(company, object, path, value, old) {
      async function set(to) {
        const { code, stderr } = await company.command(...object.update(company), FLAGS[path.join(".")], `${to}`);
        assert.equal(code, 0, stderr);
      }
      await set(value);
      return () => set(old);
    },
  },
  {
    name: "the file",
    isInFile: true,
    takes: (object) => object.declare,
    async edit(company, object, path, value) {
      const { settings } = company;
      if (await company.reload(merge(settings, object.declare(nested(path, value))))) return null;
      return async () => assert.equal(await company.reload(settings), null);
    },
  },
  {
    name: "the editor of the file",
    isInFile: true,
    takes: (object) => object.declare,
    async edit(company, object, path, value) {
      const { version, text } = await company.api("GET", "/config"),
        changes = [{ op: "set", path: [...object.steps, ...path], value }],
        { status } = await company.admin("PATCH", "/config", { version, changes });
      const undo = async () =>
        company.api("PUT", "/config", { version: (await company.api("GET", "/config")).version, text });
      return status === 200 && undo;
    },
  },
];

// These follow from other members, or count calls.
const DERIVED = /^(updated_at|in_force|windows|status|source|semantic_index|entries|bytes|misses)$/;

// Each setting in force as "OBJECT: PATH", and what each budget has counted.
async function stateOf(company) {
  const settings = new Map();
  function add(prefix, view) {
    for (const [name, value] of Object.entries(view))
      if (isMap(value) && !DERIVED.test(name)) add(`${prefix}${name}.`, value);
      else if (!DERIVED.test(name)) settings.set(prefix + name, JSON.stringify(value));
  }
  await Promise.all(OBJECTS.map(async ({ name, path }) => add(`${name}: `, await company.api("GET", path(company)))));
  const spent = (await company.api("GET", "/budgets")).data.map(({ scope, match, window, spent_usd }) => [
    `the spend of the ${scope}'s ${window} budget${match ? ` for ${match}` : ""}`,
    spent_usd,
  ]);
  return { settings, spent: new Map(spent) };
}

// A budget that is there before and after keeps what it has counted.
function changesOf(before, after) {
  const differing = (part, names) =>
    [...names]
      .filter((name) => before[part].get(name) !== after[part].get(name))
      .map((name) => ({ name, from: before[part].get(name), to: after[part].get(name) }));
  return [
    ...differing("settings", new Set(before.settings.keys()).union(after.settings)),
    ...differing("spent", new Set(before.spent.keys()).intersection(after.spent)),
  ];
}

async function createObjects(company, means) {
  const [workspace, team, key, ...others] = OBJECTS;
  await company.api("POST", "/workspaces", { id: "shop", ...workspace.fields });
  await company.api("POST", "/teams", { id: "web", workspace: "shop", ...team.fields });
  company.key = await company.api("POST", "/keys", { name: "app", workspace: "shop", team: "web", ...key.fields });
  const options = { key: company.key.secret, headers: { "x-user": PERSON.email, "x-gateway-tags": "job=nightly" } };
  const { status, text } = await fetchWhole(
    company.nodes[0],
    "/v1/chat/completions",
    chat(MODELS.opus, { max_tokens: 10 }),
    options,
  );
  assert.equal(status, 200, text);
  for (const { path, fields } of others) await company.api("PATCH", path(company), fields);
  if (means.isInFile) await company.change(merge(workspace.declare({}), team.declare({})));
}

// Edits are made two at a time, and undone in the opposite order. A seed chooses which two meet.
async function search(build, means, seed) {
  const edits = OBJECTS.flatMap((object) =>
    leavesOf(object.fields)
      .filter(([path]) => means.takes(object, path))
      .map(([path, old]) => ({ object, path, old, name: `${object.name}: ${path.join(".")}` })),
  ).sort((a, b) => draw(seed, a.name) - draw(seed, b.name));

  return withCompany(build, BASE, async (company) => {
    await createObjects(company, means);
    const breaches = [];
    let state = await stateOf(company),
      madeCount = 0;
    // Takes the present state, which may differ from `expected` only at `named`.
    async function check(text, expected, names, named) {
      state = await stateOf(company);
      const others = changesOf(expected, state).filter(({ name }) => name !== named),
        details = others.map(({ name, from, to }) => `${name} was ${from}, and is ${to}`);
      if (others.length) breaches.push({ law: 4, text, with: [means.name, ...names], details: details.join("\n") });
    }
    async function editAndUndo([edit, ...rest]) {
      if (!edit) return;
      const { object, path, old, name } = edit,
        before = state,
        undo = await means.edit(company, object, path, otherThan(old), old);
      await check(
        undo ? "an edit changes what it does not name" : "a refused edit changes something",
        before,
        [name],
        undo && name,
      );
      const edited = state;
      // An empty list may stand for the default, which the list had.
      if (undo && !Array.isArray(old) && edited.settings.get(name) === before.settings.get(name))
        breaches.push({ law: 4, text: "an accepted edit does nothing", with: [means.name, name] });
      await editAndUndo(rest);
      if (!undo) return;
      madeCount++;
      await undo();
      // What the inner edit has left behind is not this one's breach.
      const expected = { ...state, settings: new Map(state.settings) };
      for (const change of changesOf(before, edited)) expected.settings.set(change.name, change.from);
      await check("an edit and its undoing change something", expected, [name]);
    }
    for (let at = 0; at < edits.length; at += 2) await editAndUndo(edits.slice(at, at + 2));
    await company.restart();
    await check("a restart after edits changes something", state, []);
    assert.ok(madeCount > edits.length / 2, `${means.name} made only ${madeCount} of ${edits.length} edits.`);
    return { breaches, madeCount };
  });
}

const tests = {
  async "an edit changes only what it names, and its undoing restores that"({ build }) {
    const runs = SEEDS.flatMap((seed) => MEANS.map((means) => [means, seed])),
      results = await mapSome(runs, (run) => search(build, ...run));
    console.log(`  ${results.reduce((sum, { madeCount }) => sum + madeCount, 0)} edits were made and undone.`);
    judge(
      [4],
      results.flatMap(({ breaches }) => breaches),
    );
  },
};

export const suites = [{ name: "edits", open: (build) => ({ build, close() {} }), tests }];
