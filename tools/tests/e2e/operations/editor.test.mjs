// Editing the configuration through the admin API, and the first provider.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { KEY, MASTER_KEY, chat, post, run } from "../support/harness.mjs";
import { operatorSuite } from "../support/operator.mjs";
import { chatAnswer } from "../support/own_provider.mjs";
import { userSuite } from "../support/user.mjs";

const PROVIDER_KEY = "provider-key-for-tests";
const show = async (world) => (await world.ask("GET", "/admin/config")).json;
const onDisk = (world) => fs.readFileSync(world.file, "utf8");
const region = async (world) => (await world.ask("GET", "/admin/status")).json.region;
const refusal = ({ status, json }) => `${status} ${json.error?.code}`;
const listedModels = ({ base_url }) => `providers: [{ name: p, kind: openai, base_url: "${base_url}", credentials: [{ api_key: ${PROVIDER_KEY} }] }]
models: [{ id: "p/*", provider: p }]`;

const editing = {
  "a change is checked, applied, audited and taken back, and no answer has a secret": async (world) => {
    const original = world.config("region: north # a comment\n"), edit = (text) => text.replace("north", "south");
    await world.start(original);
    const before = await show(world);
    const checked = (await world.ask("POST", "/admin/config/check", { text: edit(before.text) })).json;
    assert.deepEqual([checked.ok, checked.changes, await region(world)], [true, [{ path: "region", change: "changed" }], "north"]);

    const applied = await world.ask("PUT", "/admin/config", { text: edit(before.text), version: before.version });
    assert.deepEqual([applied.json.audited, await region(world), onDisk(world)], [true, "south", edit(original)]);
    assert.equal(fs.statSync(world.file).mode & 0o777, 0o600);
    assert.equal(refusal(await world.ask("PUT", "/admin/config", { text: before.text, version: before.version })), "409 config_changed");

    await world.start(onDisk(world));
    const { data } = (await world.ask("GET", "/admin/config/history")).json;
    assert.deepEqual(data.map(({ id, actor, current }) => [id, actor, current]), [[2, "master key", true], [1, null, false]]);
    const old = (await world.ask("GET", "/admin/config/history/1")).json;
    assert.match(old.diff, /^-region: south.*\n\+region: north/m);
    await world.ask("POST", "/admin/config/history/1/restore", { version: data[0].version });
    assert.deepEqual([await region(world), onDisk(world)], ["north", original]);

    const audit = (await world.ask("GET", "/admin/audit")).json.data;
    assert.deepEqual(audit.map(({ action }) => action), ["configuration.restore", "configuration.apply"]);
    assert.doesNotMatch(JSON.stringify([before, checked, applied.json, old, audit, world.said()]), new RegExp(`${KEY}|${MASTER_KEY}`));
  },

  "a refused text changes nothing": async (world) => {
    await world.start();
    const { text, version } = await show(world), [placeholder] = text.match(/<secret-\w+>/);
    for (const [wrong, line, message] of [
      [`${text}regoin: a\n`, 7, /unknown field/], [`${text}region: a: b\n`, 7, /expected YAML/], [`${text}region: ${placeholder}\n`, 7, /placeholder/],
      [text.replace(placeholder, `<secret-${"0".repeat(24)}>`), 2, /placeholder/],
      [`${text}#${" ".repeat(1 << 20)}`, 0, /at most 1 MiB/],
      [text.replace(" }]", `, tls: { cert: ${world.folder}/none.pem, key: ${world.folder}/none.key } }]`), 0, /none\.pem/],
    ]) {
      const { ok, errors } = (await world.ask("POST", "/admin/config/check", { text: wrong })).json;
      assert.deepEqual([ok, errors[0].line], [false, line], errors[0].message);
      const answer = await world.ask("PUT", "/admin/config", { text: wrong, version });
      assert.equal(refusal(answer), "400 invalid_configuration");
      for (const said of [errors[0].message, answer.json.error.message]) assert.match(said, message);
    }
    for (const [body, code] of [[{ text }, "missing_field"], [{ text: 1 }, "invalid_type"], [{ force: "yes" }, "unknown_field"], [[], "invalid_json"]])
      assert.equal(refusal(await world.ask("PUT", "/admin/config", body)), `400 ${code}`);
    assert.equal(refusal(await world.ask("GET", "/admin/config/history/draft")), "404 version_not_found");
    assert.deepEqual([onDisk(world), fs.readdirSync(world.folder)], [world.config(), ["data", "tollgate.yaml"]]);
  },

  "an error has its place in the posted text, however long the secrets before it are": async (world) => {
    await world.start(world.config('  - name: block\n    secret: >-\n      a-block\n  - { secret: "in-\\\n      three-\\\n      lines", name: last }\n'));
    const { text, version } = await show(world), stray = `<secret-${"0".repeat(24)}>`;
    for (const [wrong, word] of [[`regoin: a\n${text}`, "regoin"], [`${text}regoin: a\n`, "regoin"],
      [text.replace("name: last", "$&, taem: a"), "taem"], [`${text}region: ${stray}\n`, stray]]) {
      const before = wrong.split(word)[0].split("\n"), place = `:${before.length}:${before.at(-1).length + 1}:`;
      const { errors } = (await world.ask("POST", "/admin/config/check", { text: wrong })).json;
      assert.deepEqual(errors.map(({ line, column }) => `:${line}:${column}:`), [place]);
      assert.match((await world.ask("PUT", "/admin/config", { text: wrong, version })).json.error.message, new RegExp(place));
    }
  },

  "a text that cannot take the file's name is taken back, whatever the file holds": async (world) => {
    const provider = await openProvider(() => fs.rmSync(`${world.file}.tollgate-draft`, { force: true }));
    try {
      for (const byHand of ["regoin: north\n", "region: north\n"].map((line) => world.config(line))) {
        await world.start(world.config("region: south\n"));
        fs.writeFileSync(world.file, byHand);
        const body = { text: world.config(`  - { name: new, secret: new }\nregion: west\n${listedModels(provider)}`), version: (await show(world)).version };
        assert.equal(refusal(await world.ask("PUT", "/admin/config", body)), "409 config_read_only");
        assert.deepEqual([onDisk(world), await region(world)], [byHand, "south"]);
        for (const [key, status] of [[KEY, 200], ["new", 401]]) assert.equal((await world.ask("GET", "/v1/models", undefined, key)).status, status);
      }
    } finally {
      provider.close();
    }
  },

  "patch takes the diff": async (world) => {
    await world.start(world.config(Array.from({ length: 40 }, (_, n) => `# line ${n % 25}\n`).join("")));
    const { text } = await show(world), [copy, patch] = ["copy", "patch"].map((name) => `${world.folder}/${name}`);
    for (const edited of [`# first\n${text}# no end`, text.replaceAll("# line 3\n", ""), text.replace(/line (1|8|16)\n/g, "new\n\n"), "{}"]) {
      fs.writeFileSync(copy, text);
      fs.writeFileSync(patch, (await world.ask("POST", "/admin/config/check", { text: edited })).json.diff);
      assert.doesNotMatch((await run("patch", ["-F0", copy, patch])).stdout, /Hunk/);
      assert.equal(fs.readFileSync(copy, "utf8"), edited);
    }
  },

  "an edit on the host is kept when it comes while a text is applied": async (world) => {
    const byHand = world.config("region: north\n");
    const provider = await openProvider(() => fs.writeFileSync(world.file, byHand));
    try {
      await world.start(world.config("region: south\n"));
      const { text, version } = await show(world);
      assert.equal(refusal(await world.ask("PUT", "/admin/config", { text: text + listedModels(provider), version })), "409 config_changed");
      assert.deepEqual([onDisk(world), await region(world), (await world.ask("GET", "/admin/models")).json.data], [byHand, "south", []]);
    } finally {
      provider.close();
    }
  },

  "the first provider goes into a file however it was saved": async (world) => {
    const body = { service: "compatible", api_key: PROVIDER_KEY, base_url: `${world.base}/none` }, plain = world.config();
    await world.start();
    for (const file of [`\ufeffproviders: []\n${plain}`, `${plain}"providers": []\nmodels : []`, `---\n${plain}...\n# end\n`,
      `${plain}models: []\n`.replaceAll("\n", "\r\n"), `${plain}models: []\n`.replace(/^(?=.)/gm, "  ")]) {
      assert.equal((await world.reload(file)).status, 200);
      const answer = await world.ask("POST", "/admin/setup", body);
      assert.equal(answer.status, 200, file + answer.text);
      assert.equal(new Set(onDisk(world).match(/\r?\n/g)).size, 1);
    }
    await world.reload(`{${plain.replace(/keys:.*/s, "").replaceAll("\n", ",\n")}}`);
    assert.match((await world.ask("POST", "/admin/setup", body)).json.error.message, /JSON or flow style/);
  },

  "a file that cannot be edited says why, and only an owner may ask": async (world) => {
    await world.start();
    const { secret } = (await world.ask("POST", "/admin/tokens", { name: "a", role: "admin" })).json;
    assert.deepEqual((await world.ask("GET", "/admin/me", undefined, secret)).json.may.filter((route) => /config|setup/.test(route)), []);
    for (const [content, reason] of [[`admin: { master_key: ${MASTER_KEY}`, /not valid YAML/], ["model_list: []\n", /LiteLLM/]]) {
      fs.writeFileSync(world.file, content);
      const shown = await show(world);
      assert.equal(shown.text, null);
      assert.match(shown.reason, reason);
    }
    fs.writeFileSync(world.file, world.config());
    fs.chmodSync(world.file, 0o400);
    const { text, version, writable } = await show(world);
    assert.deepEqual([writable, refusal(await world.ask("PUT", "/admin/config", { text, version }))], [false, "409 config_read_only"]);
  },
};

async function setUp(user, { base_url }, args) {
  const send = (target, body) => post(user, target, body, { key: MASTER_KEY }).then((answer) => answer.json());
  const get = async (target) => (await fetch(user.base + target, { headers: { authorization: `Bearer ${MASTER_KEY}` } })).json();
  const body = { service: "openai", api_key: PROVIDER_KEY, base_url };
  const gateway = await user.serve(args);
  assert.equal((await get("/admin/setup")).first_run, true);
  assert.equal((await get("/admin/config")).writable, !args.includes("--no-config"));
  assert.match((await send("/admin/setup/test", { ...body, api_key: "wrong" })).error, /status 401/);
  assert.equal((await send("/admin/setup/test", { ...body, api_key: "${HOME}" })).error.param, "api_key");
  const { ok, verified, model } = await send("/admin/setup/test", body);
  assert.deepEqual([ok, verified, model, (await get("/admin/me")).first_run], [true, true, "openai/gpt-4o-mini", true]);
  assert.equal((await send("/admin/setup", body)).audited, true);
  assert.equal((await send("/admin/setup", body)).error.code, "already_set_up");

  const { secret } = await send("/admin/keys", { name: "first" });
  const call = async () => (await (await post(user, "/v1/chat/completions", chat(model), { key: secret, headers: { connection: "close" } })).json()).choices;
  assert.equal((await call())[0].message.content, "Hello.");
  await gateway.stop();
  assert.ok(!(gateway.stdout + gateway.stderr).includes(PROVIDER_KEY));
  const again = await user.serve(args);
  assert.equal((await call())[0].message.content, "Hello.");
  await again.stop();
}

const firstRun = {
  "without a file": async (user, world) => {
    await setUp(user, world, ["--no-config", "--listen", user.address]);
    assert.ok((await user.tollgate("init -o -")).stdout.includes(world.base_url));
  },
  "a setup that cannot be read is an error": async (user) => {
    await user.shell("mkdir -p folder/setup.yaml link && ln -s absent link/setup.yaml");
    for (const command of ["init -o -", `run --no-config --listen ${user.address}`])
      for (const data of ["folder", "link"]) {
        const { code, stderr } = await user.tollgate(`${command} --data-dir ${data}`);
        assert.notEqual(code, 0);
        assert.match(stderr, new RegExp(`${data}/setup.yaml cannot be read: `));
      }
  },
  "with the file of init": async (user, world) => {
    await user.tollgate(`init --listen ${user.address}`);
    await setUp(user, world, ["-c", "tollgate.yaml"]);
  },
};

async function openProvider(onRequest = () => {}) {
  const provider = http.createServer((request, response) => {
    onRequest();
    response.writeHead(request.headers.authorization === `Bearer ${PROVIDER_KEY}` ? 200 : 401, { "content-type": "application/json" });
    request.resume().on("end", () => response.end(JSON.stringify(request.method === "GET" ? { data: [{ id: "gpt-4o-mini" }] } : chatAnswer("Hello."))));
  });
  await once(provider.listen(0, "127.0.0.1"), "listening");
  return { base_url: `http://127.0.0.1:${provider.address().port}/v1`, env: { TOLLGATE_MASTER_KEY: MASTER_KEY }, close: () => provider.close() };
}

export const suites = [operatorSuite("editor", editing), userSuite("first provider", firstRun, () => openProvider())];
