// One configuration for all nodes, the alarm where they differ, and the secrets that a joining node fetches.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { openCluster, ringKey, withCluster } from "../support/cluster_world.mjs";
import { KEY, MASTER_KEY, chat, post, run, until } from "../support/harness.mjs";
import { chatAnswer } from "../support/own_provider.mjs";

const SECRET = 'sk-added-"in"-the-dashboard-0123456789';
const SECRET_END = "the-dashboard-0123456789";

// A provider that answers with the key that it got.
const echo = http.createServer(async (request, response) => {
  await request.toArray();
  response.setHeader("content-type", "application/json").end(JSON.stringify(chatAnswer(request.headers.authorization)));
});
echo.keepAliveTimeout = 0;
await once(echo.listen(0, "127.0.0.1").unref(), "listening");

const file = (node) => `listen: [{ address: "127.0.0.1:${node.port}" }]
admin: { master_key: ${MASTER_KEY} }
# Where the models are served.
providers:
${node.options.providers ?? `  - { name: mock, kind: openai_compatible, base_url: "http://127.0.0.1:${node.mock.port}/v1", credentials: [{ api_key: upstream-secret }] }`}
data_dir: ${node.store}
shards: 1
log: { level: info, format: json }
models:
${node.options.models ?? "  - { id: first, provider: mock, upstream_model: mock, price: { input: 1, output: 2 } }"}
keys: [{ name: demo, secret: ${node.options.secret ?? KEY} }]
${node.options.more ?? ""}`;

const shown = async (node) => (await node.admin("GET", "/admin/config")).json;
const patch = async (node, changes, version) =>
  node.admin("PATCH", "/admin/config", { version: version ?? (await shown(node)).version, changes });
const addModel = (id, more = {}) => ({
  op: "add",
  path: ["models"],
  value: { id, provider: "mock", upstream_model: "mock", price: { input: 1, output: 2 }, ...more },
});
const addProvider = (name, api_key) => [
  {
    op: "add",
    path: ["providers"],
    value: {
      name,
      kind: "openai_compatible",
      base_url: `http://127.0.0.1:${echo.address().port}/v1`,
      credentials: [{ api_key }],
    },
  },
  addModel(`of-${name}`, { provider: name }),
];
const problem = async (node, name) => (await node.status()).problems.find(({ alarm }) => alarm === name);
const command = (node, ...args) =>
  run(`${node.build}/tollgate`, args, { TOLLGATE_MASTER_KEY: MASTER_KEY, ...node.options.env });

async function changed(node, changes) {
  const answer = await patch(node, changes);
  assert.equal(answer.status, 200, JSON.stringify(answer.json));
  return answer.json;
}

async function serves(node, model) {
  const response = await post(node, "/v1/chat/completions", chat(model));
  await response.arrayBuffer();
  return response.status === 200;
}

async function agreed(nodes) {
  await until(
    async () => new Set(await Promise.all(nodes.map(async (node) => (await shown(node)).version))).size === 1,
    "one version",
  );
}

async function expectKeySent(node, model, key) {
  const answer = await (await post(node, "/v1/chat/completions", chat(model))).json();
  assert.equal(answer.choices?.[0].message.content, `Bearer ${key}`, `${node.name}: ${JSON.stringify(answer)}`);
}

async function expectNowhere(node, secret) {
  const files = fs.readdirSync(node.dataDir, { recursive: true }).map((name) => path.join(node.dataDir, name));
  for (const name of files)
    if (fs.statSync(name, { throwIfNoEntry: false })?.isFile())
      assert.ok(!fs.readFileSync(name).includes(secret), `${name} has the secret`);
  assert.ok(!node.gateway.child.output().includes(secret), "the log has the secret");
  const versions = (await node.admin("GET", "/admin/config/history")).json.data.map(
    ({ id }) => `/admin/config/history/${id}`,
  );
  for (const target of ["/admin/config", "/admin/cluster", "/admin/audit", ...versions])
    assert.ok(!JSON.stringify((await node.admin("GET", target)).json).includes(secret), `${target} has the secret`);
}

const PRICES =
  "source: test 2999-01-01\nproviders:\n  - name: openai\n    models: [{ names: gpt-4o, price: { input: 77, output: 88 } }]\n";
const storedPrices = (node) =>
  fs.existsSync(`${node.store}/prices.yaml`) ? fs.readFileSync(`${node.store}/prices.yaml`, "utf8") : null;

const shared = {
  "a change reaches every node, whose files may be read-only": async ({ nodes }) => {
    const [n1, n2, n3] = nodes,
      before = nodes.map((node) => fs.readFileSync(node.gateway.file, "utf8"));
    for (const node of nodes) fs.chmodSync(node.gateway.file, 0o400);
    const { version, writable } = await shown(n1);
    assert.equal(writable, true);
    const answer = await patch(
      n2,
      [...addProvider("second", SECRET), { op: "set", path: ["models", "id=first", "price", "input"], value: 0.4 }],
      version,
    );
    assert.equal(answer.status, 200, JSON.stringify(answer.json));
    await agreed(nodes);
    for (const node of nodes) {
      await expectKeySent(node, "of-second", SECRET);
      const { document, text } = await shown(node);
      assert.deepEqual(
        [document.models[0].price.input, document.cluster.node, document.data_dir],
        [0.4, node.name, node.store],
      );
      assert.match(text, /# Where the models are served.\nproviders:/);
      await expectNowhere(node, SECRET_END);
    }
    assert.equal((await patch(n3, [addModel("late")], version)).json.error.code, "config_changed");
    assert.equal(
      (await patch(n3, [{ op: "set", path: ["log", "level"], value: "debug" }])).json.error.code,
      "config_read_only",
    );
    assert.deepEqual(
      nodes.map((node) => fs.readFileSync(node.gateway.file, "utf8")),
      before,
    );
    for (const node of nodes) fs.chmodSync(node.gateway.file, 0o600);
    assert.equal((await n1.status()).shared_config, true);
  },

  "a node's own sections stay its own": async ({ nodes: [n1, n2] }) => {
    const { version } = await shown(n1);
    await changed(n1, [{ op: "set", path: ["log", "access"], value: true }]);
    assert.match(fs.readFileSync(n1.gateway.file, "utf8"), /access: true/);
    assert.deepEqual([(await shown(n1)).version, (await shown(n2)).document.log.access], [version, undefined]);
    assert.ok(await serves(n1, "of-second"));
    await expectNowhere(n1, SECRET_END);
    const { text } = await shown(n1);
    for (const sent of [text, `${text}drain_timeout_ms: 4000\n`])
      assert.equal(
        (await n2.admin("PUT", "/admin/config", { text: sent, version })).json.error.code,
        "cannot_edit",
        "n1's text would rename n2",
      );
    assert.equal(
      (await n1.admin("PUT", "/admin/config", { text: `${text}drain_timeout_ms: 4000\n`, version })).status,
      200,
    );
    await until(async () => (await shown(n2)).document.drain_timeout_ms === 4000, "n2 has the change");
    await expectKeySent(n2, "of-second", SECRET);
  },

  "a host's edit is reported, and a reload, check and upgrade keep the shared version": async ({ nodes: [n1, n2] }) => {
    assert.deepEqual(
      (await n2.admin("POST", "/admin/reload")).json.warnings.filter((line) => /not applied/.test(line)),
      [],
    );
    fs.writeFileSync(
      n2.gateway.file,
      n2.text().replace("id: first", "id: edited").replace("upstream-secret", '"${NOT_SET}"'),
    );
    const { json } = await n2.admin("POST", "/admin/reload");
    assert.equal(json.change_count, 0);
    assert.match(json.warnings.join("\n"), /the edit is not applied/);
    const checked = await command(n2, "check", "-c", n2.gateway.file);
    assert.match(checked.stdout, /good: 2 providers, 2 models/);
    assert.match(checked.stderr, /the edit is not applied/);
    assert.equal((await until(() => problem(n1, "config_edit_ignored"), "n1 reports the edit")).node, "n2");
    await n2.handOver();
    assert.deepEqual(
      [await n2.ready(), await serves(n2, "of-second"), await serves(n2, "edited")],
      [true, true, false],
    );
    await until(async () => !(await problem(n1, "config_edit_ignored")), "the former file ends the alarm");
  },

  "a file that has the shared version's sections is no edit": async ({ nodes: [n1] }) => {
    const before = fs.readFileSync(n1.gateway.file, "utf8"),
      { document } = await shown(n1);
    const secrets = ["upstream-secret", SECRET, KEY];
    for (const [i, holder] of document.providers.map(({ credentials }) => credentials[0]).entries())
      holder.api_key = secrets[i];
    document.keys[0].secret = KEY;
    const own = before.replace(/^(providers|models|keys):.*\n( .*\n)*/gm, "");
    const sections = ["providers", "models", "keys", "drain_timeout_ms"].map(
      (name) => `${name}: ${JSON.stringify(document[name])}\n`,
    );
    fs.writeFileSync(n1.gateway.file, own + sections.join(""));
    const { json } = await n1.admin("POST", "/admin/reload");
    fs.writeFileSync(n1.gateway.file, before);
    assert.equal((await n1.admin("POST", "/admin/reload")).status, 200);
    assert.deepEqual(
      json.warnings.filter((line) => /not applied/.test(line)),
      [],
    );
  },

  "a reload does not go back to the file when the stored version has gone": async ({ nodes: [n1] }) => {
    fs.rmSync(`${n1.store}/shared-config`);
    assert.match(JSON.stringify((await n1.admin("POST", "/admin/reload")).json), /shared-config is missing/);
    assert.ok(await serves(n1, "of-second"));
    await changed(n1, [addModel("writes-it-again")]);
    assert.equal((await n1.admin("POST", "/admin/reload")).status, 200);
  },

  "a change that cannot be stored leaves no prices behind, and a crash's draft stops nothing": async ({
    nodes: [n1],
  }) => {
    const draft = `${n1.store}/shared-config.tollgate-draft`;
    fs.mkdirSync(draft);
    const { json } = await n1.admin("PUT", "/admin/catalog", { text: PRICES });
    fs.rmdirSync(draft);
    assert.deepEqual([json.error?.code, storedPrices(n1)], ["config_read_only", null]);
    fs.writeFileSync(draft, "left by a crash");
    await changed(n1, [addModel("after-a-crash")]);
  },

  "another node's change does not apply an edit that waits for its reload": async (cluster) => {
    const [n1, n2] = cluster.nodes;
    fs.writeFileSync(n2.gateway.file, "listen: [broken");
    await changed(n1, [addModel("beside-an-edit")]);
    await until(() => serves(n2, "beside-an-edit"), "n2 has the model");
    fs.writeFileSync(n2.gateway.file, n2.text());
  },

  "a price update and its reset reach every node": async ({ nodes }) => {
    await agreed(nodes);
    assert.equal((await nodes[0].admin("PUT", "/admin/catalog", { text: PRICES })).status, 200);
    await until(() => nodes.every((node) => storedPrices(node) === PRICES), "all have the prices");
    await until(
      async () =>
        (
          await patch(nodes[1], [
            addModel("gpt-4o", { price: null, upstream_model: "gpt-4o", catalog_provider: "openai" }),
          ])
        ).status === 200,
      "a change",
    );
    await agreed(nodes);
    assert.match((await command(nodes[2], "catalog", "gpt-4o", "-c", nodes[2].gateway.file)).stdout, /77/);
    assert.equal((await command(nodes[2], "catalog", "reset", "--url", nodes[2].base)).code, 0);
    await until(() => nodes.every((node) => storedPrices(node) === null), "no node has the prices");
  },

  "a version that one node lists is restored at another": async ({ nodes: [n1, n2, n3] }) => {
    await until(async () => (await patch(n1, [addModel("mistake")])).status === 200, "a change");
    await agreed([n1, n2, n3]);
    const { data } = (await n2.admin("GET", "/admin/config/history")).json;
    assert.deepEqual(
      [data[0].current, data[0].actor, data[1].current, data.at(-1).actor],
      [true, "master key", false, null],
    );
    assert.equal(
      (await n3.admin("POST", `/admin/config/history/${data[1].id}/restore`, { version: data[0].version })).status,
      200,
    );
    await until(async () => (await shown(n1)).version === data[1].version, "n1 has gone back");
    assert.equal(await serves(n1, "mistake"), false);
    await expectKeySent(n1, "of-second", SECRET);
  },

  "a node that cannot apply a change keeps the old one, and says so": async ({ nodes }) => {
    const [n1, , n3] = nodes;
    await agreed(nodes);
    assert.ok((await changed(n1, addProvider("third", "${THIRD_KEY}"))).unconfirmed.includes("n3"));
    await until(() => serves(nodes[1], "of-third"), "n2 has the provider");
    for (const node of nodes.slice(0, 2)) await expectKeySent(node, "of-third", node.options.env.THIRD_KEY);
    for (const node of nodes) {
      const found = await until(() => problem(node, "config_not_applied"), `${node.name} has the problem`);
      assert.equal(found.node, "n3");
      assert.match(found.message, /THIRD_KEY is not set/);
    }
    assert.deepEqual(
      [await serves(n3, "of-second"), await serves(n3, "of-third"), await n3.ready()],
      [true, false, true],
    );
    assert.equal((await patch(n3, [addModel("on-an-old-version")])).json.error.code, "config_changed");
  },

  "a node that was down, or joins later, has the changes when it is ready": async (cluster) => {
    const [n1, n2, n3] = cluster.nodes;
    await n3.stop();
    assert.ok((await changed(n2, [addModel("while-down")])).unconfirmed.includes("n3"));
    n3.options.env = { THIRD_KEY: "key-of-n3" };
    const n4 = await cluster.add({ env: { THIRD_KEY: "key-of-n4", TOLLGATE_KEK: ringKey() } });
    for (const node of [n3, n4]) {
      await node.start();
      await until(() => node.ready(), `${node.name} is ready`);
      assert.ok(await serves(node, "while-down"), node.name);
      await expectKeySent(node, "of-second", SECRET);
    }
    const ended = await until(
      async () => (await n1.status()).past_alarms.find(({ alarm }) => alarm === "config_not_applied"),
      "the alarm ends",
    );
    assert.ok(Date.parse(ended.raised_at) <= Date.parse(ended.ended_at));
    assert.match(
      (await command(n1, "cluster", "status", "--url", n1.base)).stdout,
      /Ended alarm config_not_applied, node n3:\n {2}A node could not apply.*THIRD_KEY.*\n {2}Raised at 2\S+, ended at 2/,
    );
  },

  "a node without providers is not ready until it can apply the shared version": async (cluster) => {
    const n5 = await cluster.add({
      config: (node) => file(node).replace(/^(providers|models|keys):.*\n( .*\n)*/gm, ""),
    });
    await n5.start();
    await until(() => problem(n5, "config_not_applied"), "n5 has refused the version");
    await until(
      async () => (await n5.status()).members.filter(({ state }) => state === "alive").length === 5,
      "n5 knows all",
    );
    await cluster.converged();
    await agreed(cluster.nodes.slice(0, 4));
    assert.ok((await changed(cluster.nodes[0], [addModel("beside-n5")])).unconfirmed.includes("n5"));
    const wasReady = await n5.ready();
    await n5.stop();
    assert.equal(wasReady, false);
    n5.options.env = { THIRD_KEY: "key-of-n5" };
    await n5.start();
    await until(() => n5.ready(), "n5 is ready");
    assert.ok(await serves(n5, "beside-n5"));
    await n5.stop();
  },

  "the shared version survives a backup and a new TOLLGATE_KEK, without the other nodes": async (cluster) => {
    const n4 = cluster.nodes[3],
      backups = path.join(cluster.folder, "backups"),
      { env } = n4.options,
      kek = ringKey();
    const backup = await command(n4, "backup", "-d", n4.store, backups);
    assert.equal(backup.code, 0, backup.stderr);
    await n4.stop();
    fs.rmSync(n4.store, { recursive: true });
    const restored = await command(n4, "restore", "-d", n4.store, backups);
    assert.equal(restored.code, 0, restored.stderr);
    n4.options.cluster.keys = [ringKey()];
    for (const previous of [{ TOLLGATE_KEK_PREVIOUS: env.TOLLGATE_KEK }, {}]) {
      n4.options.env = { ...env, TOLLGATE_KEK: kek, ...previous };
      await n4.start();
      assert.ok((await shown(n4)).document.models.some(({ id }) => id === "while-down"));
      await n4.stop();
    }
    fs.truncateSync(`${n4.store}/shared-config`, 100);
    const damaged = await command(n4, "run", "-c", n4.gateway.file);
    assert.deepEqual(
      [damaged.code, /shared-config cannot be decrypted/.test(damaged.stderr)],
      [1, true],
      damaged.stderr,
    );
  },

  "of two changes at once, one is refused or reported": async (cluster) => {
    const nodes = cluster.nodes.slice(0, 3);
    await agreed(nodes);
    const { version } = await shown(nodes[0]);
    const answers = await Promise.all(nodes.map((node) => patch(node, [addModel(`at-${node.name}`)], version)));
    await agreed(nodes);
    const ids = (await shown(nodes[0])).document.models.map(({ id }) => id);
    assert.equal(ids.filter((id) => id.startsWith("at-")).length, 1);
    for (const [i, { status, json }] of answers.entries())
      if (ids.includes(`at-${nodes[i].name}`)) assert.equal(status, 200);
      else if (status === 200) await until(() => problem(nodes[i], "config_conflict"), "the loss is reported");
      else assert.equal(json.error.code, "config_changed");
  },

  "a change that a partition undoes is reported, and stays in the history": async (cluster) => {
    const nodes = cluster.nodes.slice(0, 3),
      [n1, , n3] = nodes;
    await n3.reload({ keys: [ringKey()] });
    await Promise.all([
      changed(n3, [addModel("cut-off")]),
      changed(n1, [addModel("beside-1")]).then(() => changed(n1, [addModel("beside-2")])),
    ]);
    await n3.reload({ keys: [cluster.key] });
    await agreed(nodes);
    assert.deepEqual([await serves(n3, "beside-2"), await serves(n3, "cut-off")], [true, false]);
    await until(async () => (await problem(n1, "config_conflict"))?.node === "n3", "n1 reports it");
    const { data } = (await n3.admin("GET", "/admin/config/history")).json;
    assert.match((await n3.admin("GET", `/admin/config/history/${data[1].id}`)).json.diff, /^\+.*cut-off/m);
    await changed(n3, [addModel("cut-off")]);
    await until(async () => !(await problem(n1, "config_conflict")), "the next change ends the alarm");
  },
};

// Resolves with the sections that the node's file then has, as options of a node.
async function addEncryptedSecret(node) {
  await changed(node, addProvider("second", SECRET));
  const text = fs.readFileSync(node.gateway.file, "utf8");
  const sections = {
    providers: text.match(/^providers:\n(.*?)\ndata_dir/ms)[1],
    models: text.match(/^models:\n(.*?)\nkeys/ms)[1],
  };
  assert.match(sections.providers, /encrypted:/);
  Object.assign(node.options, sections);
  return sections;
}

const apart = {
  "config_differs names a node that has other keys or teams, and not one that has another order": ({ build }) =>
    withCluster(build, { config: file, nodes: 2 }, async ({ nodes: [n1, n2] }) => {
      const ends = async (words) =>
        until(async () => ((await problem(n1, "config_differs"))?.message ?? "none").endsWith(words), words);
      const reload = (node, options) => Object.assign(node.options, options) && node.reload();
      await reload(n2, { secret: `other-${KEY}` });
      await ends("The keys differ.");
      await reload(n2, { secret: KEY, more: "teams: [{ id: a }, { id: b, budget: { daily_usd: 1 } }]\n" });
      await ends("identity or routing.");
      await reload(n1, { more: "teams: [{ budget: { daily_usd: 1 }, id: b }, { id: a }] # the same\n" });
      await ends("none");
    }),

  "a price update leaves the other sections to the files, until one is changed": ({ build }) =>
    withCluster(
      build,
      { config: file, nodes: [0, 1].map(() => ({ cluster: { shared_config: true } })) },
      async (cluster) => {
        const { nodes } = cluster,
          [n1, n2] = nodes;
        assert.equal((await n1.admin("PUT", "/admin/catalog", { text: PRICES })).status, 200);
        await until(() => storedPrices(n2) === PRICES, "the prices");
        for (const node of nodes) node.options.secret = `other-${KEY}`;
        await n1.reload();
        await n2.stop();
        await n2.start();
        await cluster.joined();
        for (const node of nodes) {
          assert.equal(await serves(node, "first"), false, `${node.name} serves a key that has left its file`);
          assert.equal(await problem(node, "config_edit_ignored"), undefined);
        }
        await changed(n2, [addModel("second")]);
        assert.match((await shown(n1)).text, /second/);
        assert.deepEqual(nodes.map(storedPrices), [PRICES, PRICES]);
      },
    ),

  "config_differs names a node whose files mean something else, also in another release": ({ build }) => {
    const otherWords = {
      models:
        "  - { price: { output: 2.0, input: 1.00 }, id: first, deployments: [{ provider: mock, upstream_model: mock }] }",
    };
    const cheaper = {
      models: "  - { id: first, provider: mock, upstream_model: mock, price: { input: 0.4, output: 2 } }",
    };
    const config = (node) => file(node).replace("upstream-secret", `secret-of-${node.name}`);
    return withCluster(
      build,
      { config, nodes: [{}, otherWords, { ...cheaper, cluster: { compare_config: false } }] },
      async (cluster) => {
        const { nodes } = cluster,
          [n1, n2, n3] = nodes,
          n4 = await cluster.add(cheaper);
        const { version } = (await n1.status()).members[0];
        fs.writeFileSync(
          `${n4.dataDir}/tollgate`,
          fs.readFileSync(`${build}/tollgate`, "latin1").replaceAll(`${version}\0`, `9${version.slice(1)}\0`),
          { encoding: "latin1", mode: 0o700 },
        );
        n4.build = n4.dataDir;
        await n4.start();
        assert.notEqual((await n4.status()).members[0].version, version);
        for (const node of [n1, n2]) {
          const { node: name, message } = await until(
            () => problem(node, "config_differs"),
            `${node.name} has the problem`,
          );
          assert.deepEqual([name, message.split(". ").at(-1)], ["n4", "The models differ."]);
        }
        assert.equal(await problem(n3, "config_differs"), undefined);
        assert.equal((await n4.admin("PUT", "/admin/catalog", { text: PRICES })).status, 200);
        await until(
          async () =>
            (await problem(n1, "config_differs")).message.endsWith("The models and the catalog's prices differ."),
          "the update counts",
        );
        assert.equal(storedPrices(n1), null);
        await changed(n4, [{ op: "set", path: ["models", "id=first", "price", "input"], value: 1 }]);
        await n4.admin("DELETE", "/admin/catalog");
        for (const node of nodes)
          await until(async () => !(await problem(node, "config_differs")), `the problem ends at ${node.name}`);
      },
    );
  },

  "a joining node fetches the encrypted secrets of its file": ({ build }) =>
    withCluster(build, { config: file, nodes: 1 }, async (cluster) => {
      const [n1] = cluster.nodes;
      const copied = await addEncryptedSecret(n1);
      const [n2, n3] = [await cluster.add(copied), await cluster.add(copied)];
      await n1.stop();
      await n2.start();
      assert.equal(await n2.ready(), false);
      assert.equal((await command(n2, "check", "-c", n2.gateway.file)).code, 0);
      await n1.start();
      await until(() => n2.ready(), "n2 is ready");
      await expectKeySent(n2, "of-second", SECRET);
      await n1.stop();
      await n2.handOver();
      n3.options.cluster.join = [n2.address];
      await n3.start();
      await until(() => n3.ready(), "n3 has the secret from n2");
      for (const node of [n2, n3]) {
        await expectKeySent(node, "of-second", SECRET);
        await expectNowhere(node, SECRET_END);
      }
    }),

  "a node whose secrets no member has is not ready, and raises secrets_missing until one comes": ({ build }) =>
    withCluster(build, { config: file, nodes: 2 }, async (cluster) => {
      const [n1, n2] = cluster.nodes,
        n3 = await cluster.add(await addEncryptedSecret(n2));
      await n2.stop();
      await n3.start();
      for (const node of [n1, n3])
        assert.equal((await until(() => problem(node, "secrets_missing"), `${node.name} has the problem`)).node, "n3");
      assert.deepEqual([await n1.ready(), await n3.ready()], [true, false]);
      await n2.start();
      await until(() => n3.ready(), "n3 is ready");
      await expectKeySent(n3, "of-second", SECRET);
      for (const node of [n1, n3])
        await until(async () => !(await problem(node, "secrets_missing")), `the problem ends at ${node.name}`);
    }),
};

const withKey = (name) => ({ env: { THIRD_KEY: `key-of-${name}` } });

export const suites = [
  {
    name: "cluster, shared configuration",
    tests: shared,
    open: (build) =>
      openCluster(build, { config: file, cluster: { shared_config: true }, nodes: [withKey("n1"), withKey("n2"), {}] }),
  },
  { name: "cluster, configurations apart", open: (build) => ({ build, close() {} }), tests: apart },
];
