// Rows as a newer release would leave them: this one keeps the settings that it lacks, and refuses an object whose
// row says that such a setting is critical.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { CHAT, ask, issuersOf, must, outcome } from "../support/bounds_world.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { basicsOf, yamlOf } from "../support/gateway.mjs";
import { chat, run, until } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { SCIM_TOKEN, create } from "../support/scim.mjs";

const DECLARED_SECRET = "declared-key-for-tests-0123456789";
const LATER = { list: [1, 'a "quoted" text'], none: null };

const configOf = (node, issuer) =>
  yamlOf({
    ...basicsOf(node),
    shards: 1,
    log: { format: "json" },
    lockout: { failures: 0 },
    providers: [
      { name: "mock", kind: "openai_compatible", base_url: `${node.mock.base}/v1`, credentials: [{ api_key: "ours" }] },
    ],
    models: [{ id: "m", provider: "mock", upstream_model: "mock", price: { input: 3, output: 7 } }],
    workspaces: [{ id: "default", users: { header: "x-user" } }],
    keys: [{ name: "declared", secret: DECLARED_SECRET }, { name: "staff" }],
    identity: issuersOf(
      { issuer },
      { keys: [{ key: "staff", personal_keys: 2 }], roles: [], scim: { token: SCIM_TOKEN } },
    ),
  });

async function command(program, ...args) {
  const { code, stdout, stderr } = await run(program, args);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

// Each table that the tests change has one row, but for those of keys and sections.
async function readRow(node, { table, id = "" }, data = node.data) {
  const lines = (await command(`${node.build}/records`, data, table)).split("\n");
  const [, found, text] = lines.find((line) => line && line.startsWith(id))?.match(/^(\S+) (.*)$/) ?? [];
  assert.ok(found, `the table ${table} has no row ${id}`);
  // Times in nanoseconds have more digits than a number keeps.
  const exact = (_, value, { source }) => (value > Number.MAX_SAFE_INTEGER ? JSON.rawJSON(source) : value);
  return { id: found, row: JSON.parse(text, exact) };
}

async function changeRow(node, kind, change) {
  const { id, row } = await readRow(node, kind);
  change(row);
  await command(`${node.build}/records`, node.data, kind.table, id, JSON.stringify(row));
}

const settingsOf = (row) => row.settings ?? row;
const call = async (node, secret, headers) =>
  outcome(await ask(node, secret, "POST", CHAT, chat("m", { max_tokens: 5 }), headers));

// One stored object of each kind. `inner` finds a map within its settings, `change` is a request that rewrites its
// row, and `use` gives the outcome of a call that needs it, which is `refusal` while it is out of use.
async function makeKinds(node, issuer) {
  const make = (path, body, method = "POST") => must(admin(node, method, `/admin/${path}`, body));
  const patch = (path, body) => (at) => admin(at, "PATCH", `/admin/${path}`, body);
  const rules = [5000, 9000].map((gt) => ({ when: { input_tokens: { gt } }, use: { model: "m" } }));
  const limits = { limits: { rpm: 7777 } };
  await make("workspaces", { id: "w" });
  await make("teams", { id: "t" });
  await make("projects", { id: "p", endpoints: ["a", "b"].map((slug) => ({ slug, model: "m", rules })) });
  await make("people/ada", { limits: { rpm: 1000 } }, "PATCH");
  await make("routing", { hedge: { after_percentile: 90 } }, "PATCH");
  await make("cache", { ttl_seconds: 100 }, "PATCH");
  await make("guardrails", { deny_patterns: ["forbidden"] }, "PATCH");
  const [key, plain, ofTeam, ofWorkspace] = [
    await make("keys", { name: "key" }),
    await make("keys", { name: "plain" }),
    await make("keys", { name: "of-team", team: "t" }),
    await make("keys", { name: "of-workspace", workspace: "w" }),
  ];
  const token = await make("tokens", { name: "token", role: "viewer" });
  const connection = await make("connections", { name: "own", provider: "mock", api_key: "theirs" });
  const signedIn = await issuer.token({ sub: "bob" });
  const personal = await must(ask(node, signedIn, "POST", "/v1/me/keys", { name: "laptop" }));
  const declared = (await make("keys", undefined, "GET")).data.find(({ name }) => name === "declared");
  await make(`keys/${declared.id}`, { disabled: true }, "PATCH");
  await make(`keys/${declared.id}`, { disabled: false }, "PATCH");
  const provisioned = await create(node, { userName: "cy" });
  const keyed = (made) => ({ use: (at) => call(at, made.secret), refusal: "401 disabled_api_key" });
  return {
    key: {
      table: "k",
      id: key.id,
      inner: (settings) => settings.budget,
      change: async (at) => {
        await must(admin(at, "PATCH", `/admin/keys/${key.id}`, { previous_secret_until: null }));
        key.secret = (await must(admin(at, "POST", `/admin/keys/${key.id}/rotate`, {}))).secret;
        return patch(`keys/${key.id}`, limits)(at);
      },
      ...keyed(key),
    },
    team: {
      table: "t",
      inner: (settings) => (settings.users ??= {}),
      change: patch("teams/t", limits),
      ...keyed(ofTeam),
    },
    workspace: {
      table: "w",
      inner: (settings) => settings.alerts,
      change: patch("workspaces/w", limits),
      ...keyed(ofWorkspace),
    },
    token: {
      table: "o",
      use: async (at) => outcome(await ask(at, token.secret, "GET", "/admin/me")),
      refusal: "401 expired_api_key",
    },
    connection: {
      table: "c",
      change: patch(`connections/${connection.id}`, { name: "renamed" }),
      use: async (at) =>
        (await must(admin(at, "GET", `/admin/connections/${connection.id}`))).disabled ? "off" : "200",
      refusal: "off",
    },
    project: {
      table: "p",
      inner: (settings) => settings.endpoints.find(({ slug }) => slug === "b"),
      change: async (at) => {
        await must(admin(at, "PUT", "/admin/projects/p/endpoints/c", { model: "m" }));
        return patch("projects/p/endpoints/b", limits)(at);
      },
      use: async (at) => outcome(await ask(at, plain.secret, "POST", "/api/p/a", { messages: chat("m").messages })),
      refusal: "404 endpoint_not_found",
    },
    personal_key: {
      table: "P",
      change: (at) => ask(at, signedIn, "POST", `/v1/me/keys/${personal.id}/renew`, {}),
      use: (at) => call(at, personal.secret),
      refusal: "401 expired_api_key",
    },
    person: {
      table: "U",
      inner: (settings) => (settings.budget ??= {}),
      change: patch("people/ada", { limits: null }),
      use: (at) => call(at, plain.secret, { "x-user": "ada" }),
      refusal: "403 user_disabled",
    },
    scim_user: {
      table: "S",
      change: (at) => ask(at, SCIM_TOKEN, "PUT", `/scim/v2/Users/${provisioned.id}`, { userName: "cy", title: "Lead" }),
      use: (at) => call(at, plain.secret, { "x-user": "cy" }),
      refusal: "403 user_disabled",
    },
    override: {
      table: "x",
      change: patch(`keys/${declared.id}`, { disabled: false }),
      ...keyed({ secret: DECLARED_SECRET }),
    },
    routing: {
      table: "u",
      id: "routing",
      inner: (settings) => settings.hedge,
      change: patch("routing", { quality_threshold: 0.25 }),
    },
    cache: { table: "u", id: "cache", change: patch("cache", { ttl_seconds: 200 }) },
    guardrails: { table: "u", id: "guardrails", change: patch("guardrails", { deny_patterns: ["other"] }) },
  };
}

function addUnknown(kind, row) {
  for (const map of [settingsOf(row), row.meta, kind.inner?.(settingsOf(row))]) if (map) map.later = LATER;
}

async function assertKept(node, kinds, data) {
  for (const [name, kind] of Object.entries(kinds)) {
    const { row } = await readRow(node, kind, data);
    assert.deepEqual(settingsOf(row).later, LATER, `${name} at ${node.name}`);
    if (row.meta) assert.deepEqual(row.meta.later, LATER, `the meta of ${name} at ${node.name}`);
    if (kind.inner) assert.deepEqual(kind.inner(settingsOf(row)).later, LATER, `within ${name} at ${node.name}`);
  }
}

async function changeAll(node, kinds) {
  for (const { change } of Object.values(kinds)) if (change) await must(change(node));
}

const usable = (kinds) => Object.entries(kinds).filter(([, { use }]) => use);
const outcomesOf = async (node, kinds) =>
  Object.fromEntries(await Promise.all(usable(kinds).map(async ([name, { use }]) => [name, await use(node)])));
const servedBut = (kinds, refused) =>
  Object.fromEntries(usable(kinds).map(([name, { refusal }]) => [name, refused(name) ? refusal : "200"]));

const warningsOf = (node, words) =>
  node.gateway.child
    .output()
    .split("\n")
    .filter((line) => line.includes(words))
    .map((line) => JSON.parse(line));

// The node is stopped, and has never been in a cluster. join() starts it in one, with a second node.
async function withStore(build, body) {
  const issuer = await startIssuer();
  const options = { nodes: 1, cluster: { enabled: false }, config: (node) => configOf(node, issuer) };
  const cluster = await openCluster(build, options);
  async function join() {
    await cluster.add();
    for (const node of cluster.nodes) {
      node.options.cluster = { enabled: true };
      await node.start();
    }
    await cluster.joined();
    return cluster.nodes[1];
  }
  try {
    const [node] = cluster.nodes;
    const kinds = await makeKinds(node, issuer);
    await node.stop();
    await body({ node, kinds, cluster, join, issuer });
  } finally {
    await cluster.close().finally(issuer.close);
  }
}

const tests = {
  "an unknown member survives a start, a change and a backup"({ build }) {
    return withStore(build, async ({ node, kinds, cluster }) => {
      for (const kind of Object.values(kinds)) await changeRow(node, kind, (row) => addUnknown(kind, row));
      await node.start();
      assert.deepEqual(
        await outcomesOf(node, kinds),
        servedBut(kinds, () => false),
      );
      await changeAll(node, kinds);
      await changeAll(node, kinds);
      const [backups, restored] = [`${cluster.folder}/backups`, `${cluster.folder}/restored`];
      await command(`${build}/tollgate`, "backup", backups, "-d", node.data);
      await command(`${build}/tollgate`, "restore", backups, "-d", restored);
      await node.stop();
      await assertKept(node, kinds);
      await assertKept(node, kinds, restored);
      assert.equal((await readRow(node, kinds.key)).row.settings.limits.rpm, 7777);
      assert.deepEqual(
        warningsOf(node, "keeps but ignores")
          .map(({ kind }) => kind)
          .sort(),
        [...Object.keys(kinds).filter((name) => kinds[name].table !== "u"), "section", "section"].sort(),
      );
    });
  },

  "it reaches another node, and survives a change there"({ build }) {
    return withStore(build, async ({ node, kinds, cluster, join }) => {
      for (const kind of Object.values(kinds)) await changeRow(node, kind, (row) => addUnknown(kind, row));
      const other = await join();
      const applied = (at) => until(async () => !(await at.status()).objects.pending, `${at.name} has applied all`);
      await until(async () => (await admin(other, "GET", `/admin/keys/${kinds.key.id}`)).status === 200, "the key");
      await cluster.converged().then(() => applied(other));
      await until(async () => !(await other.status()).objects.without_secret, "the connection's secret");
      await changeAll(other, kinds);
      await cluster.converged().then(() => applied(node));
      for (const each of [other, node]) {
        await each.stop();
        await assertKept(each, kinds);
        assert.equal((await readRow(each, kinds.key)).row.settings.limits.rpm, 7777);
      }
    });
  },

  "files and requests still refuse it"({ build }) {
    return withStore(build, async ({ node, kinds }) => {
      for (const kind of Object.values(kinds)) await changeRow(node, kind, (row) => addUnknown(kind, row));
      await node.start();
      const paths = [`keys/${kinds.key.id}`, "teams/t", "workspaces/w", "projects/p", "people/ada", "routing", "cache"];
      for (const body of [{ later: LATER }, { critical: ["limits"] }]) {
        for (const path of paths) assert.equal((await admin(node, "PATCH", `/admin/${path}`, body)).status, 400, path);
        assert.equal((await admin(node, "POST", "/admin/keys", { name: "new", ...body })).status, 400);
      }
      await node.stop();
      node.options.config = (
        (config) => (at) =>
          `${config(at)}teams: [{ id: u, later: 1 }]\n`
      )(node.options.config);
      await assert.rejects(node.start(), /unknown field "later"/);
    });
  },

  "a critical setting puts only its object out of use"({ build }) {
    return withStore(build, async ({ node, kinds }) => {
      for (const [name, kind] of usable(kinds)) {
        const mapOf = (row) => kind.inner?.(settingsOf(row)) ?? settingsOf(row);
        await changeRow(node, kind, (row) => Object.assign(mapOf(row), { later: 1, critical: ["later"] }));
        await node.start();
        assert.deepEqual(
          await outcomesOf(node, kinds),
          servedBut(kinds, (each) => each === name),
        );
        if (kind.change)
          await assert.rejects(
            must(kind.change(node)),
            /409 .*(needs_newer_release|key_not_renewable|This scim_user is out of use)/,
          );
        await node.stop();
        assert.deepEqual(
          warningsOf(node, "is out of use").map(({ kind, field }) => [kind, field.split(".").at(-1)]),
          [[name, "later"]],
        );
        // The next round shows that a critical setting does no harm while it is null.
        await changeRow(node, kind, (row) => Object.assign(mapOf(row), { later: null }));
      }
    });
  },

  "another node refuses the same objects, and a refused key can be revoked"({ build }) {
    return withStore(build, async ({ node, kinds, cluster, join }) => {
      for (const [, kind] of usable(kinds))
        await changeRow(node, kind, (row) => Object.assign(settingsOf(row), { later: 1, critical: ["later"] }));
      const other = await join();
      await until(() => warningsOf(other, "is out of use").length >= usable(kinds).length, "all objects have come");
      await until(async () => (await kinds.connection.use(other).catch(() => null)) === "off", "the connection");
      await cluster.converged();
      assert.deepEqual(
        await outcomesOf(other, kinds),
        servedBut(kinds, () => true),
      );
      await must(admin(other, "DELETE", `/admin/keys/${kinds.key.id}`));
      assert.equal(await kinds.key.use(node), "401 revoked_api_key");
      await other.stop();
      assert.equal((await readRow(other, kinds.person)).row.settings.disabled ?? false, false);
      assert.equal((await readRow(other, kinds.key)).row.settings.later, 1);
    });
  },

  "an endpoint's rule keeps it, although a rule has no name"({ build }) {
    return withStore(build, async ({ node, kinds }) => {
      const conditionsOf = (row) => row.settings.endpoints[0].rules.map(({ when }) => when);
      await changeRow(node, kinds.project, (row) => conditionsOf(row).forEach((when, i) => (when.later = i)));
      await node.start();
      for (let i = 0; i < 2; i++) await must(kinds.project.change(node));
      await node.stop();
      assert.deepEqual(
        conditionsOf((await readRow(node, kinds.project)).row).map(({ later }) => later),
        [0, 1],
      );
    });
  },

  "a refused person can be deleted, and a refused personal key is not taken for an expired one"({ build }) {
    return withStore(build, async ({ node, kinds, issuer }) => {
      for (const kind of [kinds.person, kinds.personal_key])
        await changeRow(node, kind, (row) => Object.assign(row.settings, { later: 1, critical: ["later"] }));
      await node.start();
      await must(admin(node, "DELETE", "/admin/people/ada"));
      assert.equal(await kinds.person.use(node), "200");
      await must(ask(node, await issuer.token({ sub: "bob" }), "POST", "/v1/me/keys", { name: "other" }));
      await node.stop();
      await assert.rejects(readRow(node, kinds.person), /has no row/);
      assert.equal((await readRow(node, kinds.personal_key)).row.settings.later, 1);
    });
  },

  "a section cannot be put out of use, so its critical setting stops the start"({ build }) {
    return withStore(build, async ({ node, kinds }) => {
      await changeRow(node, kinds.guardrails, (row) => Object.assign(row, { later: 1, critical: ["later"] }));
      await assert.rejects(
        node.start(),
        /guardrails.* cannot be read: only a newer tollgate can enforce its setting later/,
      );
    });
  },
};

export const suites = [{ name: "unknown settings", open: (build) => ({ build, close() {} }), tests }];
