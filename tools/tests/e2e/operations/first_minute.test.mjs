// `tollgate run` without a file, and `tollgate init`. A gateway that gets a provider's key also gets the simulator's address.
import Anthropic from "@anthropic-ai/sdk";
import assert from "node:assert/strict";
import fs from "node:fs";
import OpenAI from "openai";
import { assertOutput } from "../docs/examples.mjs";
import { blocks, read } from "../docs/pages.mjs";
import { KEY, MASTER_KEY, chat, post, startMock } from "../support/harness.mjs";
import { skip } from "../support/skip.mjs";
import { userSuite } from "../support/user.mjs";

const SKIP_INSTALLED = fs.existsSync("/etc/tollgate") ? ["--no-config"] : [];
const mode = (user, file) => fs.statSync(user.at(file)).mode & 0o777;

async function start(user, env, args = SKIP_INSTALLED) {
  const gateway = await user.serve(["--listen", user.address, ...args], env);
  await gateway.until(/tollgate init.*\n/);
  return Object.assign(gateway, {
    key: await user.shell(`printf %s ${gateway.stdout.match(/OPENAI_API_KEY=(.*)/)[1]}`),
    hints: gateway.stdout.match(/^ {2}.*/gm).join("\n"),
  });
}

const tests = {
  async "the transcript of install.md"(user) {
    const { text } = blocks(read("docs/install.md")).find((block) => block.text.startsWith("$ tollgate run\n"));
    const [[, ...welcome], ...steps] = text
      .replaceAll("127.0.0.1:8080", user.address)
      .split(/^\$ /m)
      .slice(1)
      .map((step) => step.split(/(?<!\\)\n/));
    const gateway = await start(user);
    assertOutput(gateway.stdout, welcome.join("\n"));
    assert.ok(steps.length >= 2);
    const exports = gateway.hints.match(/export .*/g).join("\n");
    for (const [command, ...shown] of steps) {
      user.write("step", `${exports}\n${command}`);
      const { code, screen } = await user.terminal("bash step", { size: [command.startsWith("curl") ? 1000 : 80, 24] })
        .ended;
      assert.equal(code, 0, screen);
      assertOutput(screen, shown.join("\n"));
    }
    await gateway.stop();
  },

  async "only a terminal gets the application's key, and any other output the name of its file"(user) {
    const terminal = user.terminal(`tollgate run --no-config --listen ${user.address}`, { size: [200, 50] });
    await terminal.shows(/writes this setup/);
    const key = user.read("tollgate-data/app.key").trim();
    assert.ok(terminal.screen.includes(`OPENAI_API_KEY=${key}`), terminal.screen);
    terminal.type("\x03");
    await terminal.ended;
    const gateway = await start(user);
    await gateway.stop();
    assert.deepEqual([gateway.key, (gateway.stdout + gateway.stderr).includes(key)], [key, false]);
  },

  async "the demo answers the SDKs, and nobody without a key"(user) {
    const gateway = await start(user);
    const openai = new OpenAI({ baseURL: `${user.base}/v1`, apiKey: gateway.key });
    const whole = (await openai.chat.completions.create(chat("auto"))).choices[0].message.content;
    assert.match(whole, /^Hello from the demo model/);
    assert.equal(await openai.chat.completions.stream(chat("demo")).finalContent(), whole);
    assert.equal((await openai.responses.create({ model: "demo", input: "Hi" })).output_text, whole);
    const short = await new Anthropic({ baseURL: user.base, apiKey: gateway.key, authToken: null }).messages
      .stream(chat("demo", { max_tokens: 2 }))
      .finalMessage();
    assert.deepEqual(
      [short.content[0].text, short.stop_reason, short.usage.output_tokens],
      ["Hello from", "max_tokens", 2],
    );
    assert.equal((await post(user, "/v1/chat/completions", chat("demo"), { key: null })).status, 401);
    assert.equal((await fetch(`${user.base}/metrics`, { headers: {} })).status, 401);
    await gateway.stop();
    assert.doesNotMatch(gateway.stderr, /open: (?!system calls)/);
    assert.ok(
      !gateway.stderr.includes(gateway.key) &&
        !(gateway.stderr + gateway.stdout).includes(user.read("tollgate-data/master.key")),
    );
  },

  async "keys and receipts outlast a reload, a restart and init"(user) {
    const first = await start(user);
    first.child.kill("SIGHUP");
    await first.until(/configuration reloaded/);
    assert.match(await user.shell(first.hints), /Hello from/);
    await first.stop();
    const second = await start(user, { OPENAI_API_KEY: first.key, OPENAI_BASE_URL: `${user.base}/v1` });
    assert.equal(second.stdout, first.stdout);
    await second.stop();
    await user.shell(`tollgate init --listen ${user.address} && tollgate check --strict`);
    assert.deepEqual(
      ["tollgate.yaml", "tollgate-data", "tollgate-data/master.key"].map((file) => mode(user, file)),
      [0o600, 0o700, 0o600],
    );
    assert.match(
      (await user.tollgate(`run --listen ${user.address}`)).stderr,
      /tollgate.yaml: this file decides listen/,
    );
    await user.serve([]);
    assert.match(await user.shell(`${first.hints}\ntollgate spend`), /Hello from.*\ntotal +2 /s);
  },

  async "providers come from the environment, and so may the gateway's keys"(user, { mock }) {
    const own = { TOLLGATE_MASTER_KEY: MASTER_KEY, TOLLGATE_APP_KEY: KEY };
    user.write("tollgate.yaml", "not: read");
    const gateway = await start(
      user,
      {
        ...own,
        OPENAI_API_KEY: "one",
        OPENAI_BASE_URL: `${mock.base}/v1`,
        ANTHROPIC_API_KEY: "two",
        ANTHROPIC_API_BASE: `${mock.base}/v1/messages`,
        GEMINI_API_KEY: "three",
        GEMINI_API_BASE: mock.base,
        AZURE_OPENAI_API_KEY: "four",
        AZURE_OPENAI_ENDPOINT: `${mock.base}/`,
      },
      ["--no-config", "--data-dir", "elsewhere"],
    );
    assert.match(gateway.stdout, /models of openai, anthropic, gemini, azure on/);
    assert.match(
      await user.shell(`${gateway.hints}\ntollgate status`, own),
      /"object":"chat.completion".*status: serving/s,
    );
    for (const [model, status] of [
      ["claude-haiku-4-5", 200],
      ["gemini/gemini-2.5-flash", 200],
      ["azure/gpt-4o", 200],
      ["demo", 404],
    ]) {
      const answer = await post(user, "/v1/chat/completions", chat(model));
      assert.equal(answer.status, status, await answer.text());
    }
    assert.deepEqual(
      fs.readdirSync(user.at("elsewhere")).filter((name) => /^(app|master)\.key/.test(name)),
      [],
    );
    await gateway.stop();
  },

  async "init finds each service by its key, and run calls it with the catalog's prices"(user, { mock }) {
    const priced = {
      openrouter: "openai/gpt-4o-mini",
      deepseek: "deepseek-chat",
      xai: "grok-3",
      perplexity: "sonar",
      fireworks: "accounts/fireworks/models/gpt-oss-120b",
      cerebras: "gpt-oss-120b",
      moonshot: "kimi-k2.6",
      zai: "glm-4.6",
      dashscope: "qwen-plus",
    };
    const kinds = [...Object.keys(priced), "ollama", "vllm", "llamacpp"];
    const keys = Object.fromEntries(kinds.map((kind) => [`${kind.toUpperCase()}_API_KEY`, "hidden"]));
    await user.shell(`tollgate init --listen ${user.address} && tollgate check --strict`, keys);
    for (const kind of kinds)
      assert.ok(user.read("tollgate.yaml").includes(`- name: ${kind}\n    kind: ${kind}\n    credentials:`), kind);
    await user.shell("tollgate init --force", keys);
    assert.doesNotMatch(user.read("tollgate.yaml"), /llamacpp/, "its usual address is the gateway's own");

    const bases = Object.fromEntries(
      kinds.map((kind) => [`${kind.toUpperCase().replace("VLLM", "HOSTED_VLLM")}_API_BASE`, `${mock.base}/v1`]),
    );
    const gateway = await start(user, { ...keys, ...bases, TOLLGATE_APP_KEY: KEY }, ["--no-config"]);
    const call = async (model, more) => {
      const answer = await post(user, "/v1/chat/completions", chat(model, more));
      assert.equal(answer.status, 200, `${model}: ${await answer.text()}`);
      return answer.headers;
    };
    for (const kind of kinds) {
      const id = `${kind}/${priced[kind] ?? "mock"}`;
      await call(id);
      const { price } = await (
        await fetch(`${user.base}/v1/models/${id}`, { headers: { authorization: `Bearer ${KEY}` } })
      ).json();
      assert.ok(kind in priced ? price.output > 0 : price.output === 0, id);
    }
    assert.equal(
      (await call("xai/grok-4-0709", { stop: "END", frequency_penalty: 1 }))
        .get("x-gateway-dropped")
        .split(",")
        .sort()
        .join(),
      "frequency_penalty,response.other_fields,stop",
    );
    assert.equal((await call("moonshot/kimi-k2.6", { temperature: 0.2 })).get("x-gateway-dropped"), "temperature");
    await gateway.stop();
  },

  async "init turns the prompt cache on, and makes only a server of one's own free"(user, { mock }) {
    const modelsOf = async (env) => {
      await user.shell("tollgate init --force", env);
      return user.read("tollgate.yaml").match(/(?<=^ {2}- { id: "\w+\/\*", provider: ).*(?= }$)/gm);
    };
    const env = { ANTHROPIC_API_KEY: "k", OLLAMA_API_BASE: mock.base, LITELLM_PROXY_API_BASE: mock.base };
    assert.deepEqual(await modelsOf(env), [
      "anthropic, prompt_cache: auto",
      "ollama, price: { input: 0, output: 0 }",
      "litellm, prompt_cache: auto",
    ]);
    assert.deepEqual(await modelsOf({ OLLAMA_API_BASE: "https://ollama.com" }), ["ollama, prompt_cache: auto"]);
  },

  async "a key that the first releases ignored takes no model's name, and does not replace the setup file"(
    user,
    { mock },
  ) {
    const ignored = {
      ZAI_API_KEY: "k",
      DASHSCOPE_API_KEY: "k",
      OLLAMA_API_KEY: "k",
      VLLM_API_KEY: "k",
      LLAMACPP_API_BASE: mock.base,
    };
    const wildcards = async (env) => {
      await user.shell("tollgate init --force", env);
      return user
        .read("tollgate.yaml")
        .match(/(?<=^ {2}- { id: ")\w+/gm)
        .join(" ");
    };
    assert.equal(
      await wildcards({ ...ignored, LM_STUDIO_API_BASE: mock.base }),
      "lm_studio ollama vllm llamacpp zai dashscope",
    );
    fs.mkdirSync(user.at("tollgate-data"), { recursive: true });
    user.write(
      "tollgate-data/setup.yaml",
      `providers: [{ name: own, kind: vllm }]\nmodels:\n  - { id: "own/*", provider: own }\n`,
    );
    assert.equal(await wildcards(ignored), "own");
    assert.equal(await wildcards({ OLLAMA_API_BASE: mock.base }), "ollama");
  },

  async "a gateway without a file takes its drain timeout from a variable"(user) {
    const gateway = await start(user, { TOLLGATE_DRAIN_TIMEOUT_MS: "200000", TOLLGATE_MASTER_KEY: MASTER_KEY });
    assert.match(
      await (await post(user, "/admin/config", undefined, { key: MASTER_KEY, method: "GET" })).text(),
      /drain_timeout_ms: \$\{TOLLGATE_DRAIN_TIMEOUT_MS\}/,
    );
    await gateway.stop();
  },

  async "an old spelling in the data directory's file loads with a warning, and a change has to mend it"(user) {
    fs.mkdirSync(user.at("tollgate-data"));
    user.write(
      "tollgate-data/config.yaml",
      "webhooks: { allow: [10.0.0.0/8] }\nproviders: [{ name: own, kind: vllm, base_url: 'http://own.invalid/v1' }]\nmodels: [{ id: own, provider: own }]\n",
    );
    const gateway = await start(user, { TOLLGATE_MASTER_KEY: MASTER_KEY });
    const admin = async (method, body) => (await post(user, "/admin/config", body, { key: MASTER_KEY, method })).json();
    const change = async (...changes) => admin("PATCH", { version: (await admin("GET")).version, changes });
    assert.match(gateway.stderr, /warning: webhooks: .*private_networks/);
    const other = { op: "set", path: ["drain_timeout_ms"], value: 7000 };
    assert.match((await change(other)).error.message, /webhooks: .*private_networks/);
    assert.equal((await change(other, { op: "remove", path: ["webhooks"] })).error, undefined);
    await gateway.stop();
  },

  async "a drain timeout in the data directory's file stays, under that variable and in init's file"(user) {
    fs.mkdirSync(user.at("tollgate-data"));
    user.write(
      "tollgate-data/config.yaml",
      "drain_timeout_ms: 7000\nproviders: [{ name: own, kind: vllm, base_url: 'http://own.invalid/v1' }]\nmodels: [{ id: own, provider: own }]\n",
    );
    const gateway = await start(user, { TOLLGATE_DRAIN_TIMEOUT_MS: "100000", TOLLGATE_MASTER_KEY: MASTER_KEY });
    assert.match(
      await (await post(user, "/admin/config", undefined, { key: MASTER_KEY, method: "GET" })).text(),
      /drain_timeout_ms: 7000/,
    );
    await gateway.stop();
    await user.shell("tollgate init; tollgate check");
    assert.deepEqual(fs.readFileSync(user.at("tollgate.yaml"), "utf8").match(/^drain_timeout_ms.*/gm), [
      "drain_timeout_ms: 7000",
    ]);
  },

  async "so does one whose name is in quotes"(user) {
    fs.mkdirSync(user.at("tollgate-data"));
    for (const name of ['"drain_timeout_ms"', "'drain_timeout_ms'"]) {
      user.write(
        "tollgate-data/config.yaml",
        `${name}: 7000\nproviders: [{ name: own, kind: vllm, base_url: 'http://own.invalid/v1' }]\nmodels: [{ id: own, provider: own }]\n`,
      );
      const gateway = await start(user, { TOLLGATE_DRAIN_TIMEOUT_MS: "100000", TOLLGATE_MASTER_KEY: MASTER_KEY });
      assert.match(
        await (await post(user, "/admin/config", undefined, { key: MASTER_KEY, method: "GET" })).text(),
        /drain_timeout_ms[^:]*: 7000/,
      );
      await gateway.stop();
    }
  },

  async "init writes a closed file with new keys, and no provider's key"(user) {
    const env = {
      AZURE_API_KEY: "hidden-1",
      AZURE_API_BASE: "https://azure.invalid/openai/",
      GROQ_API_KEY: " ",
      AWS_BEARER_TOKEN_BEDROCK: "hidden-2",
      AWS_REGION: "eu-west-1",
      OPENAI_API_KEY: "hidden-3",
      OPENAI_BASE_URL: "http://localhost:8080/v1",
      OLLAMA_API_BASE: "http://ollama.invalid",
    };
    await user.shell("umask 0; tollgate init; tollgate check --strict", env);
    const first = user.read("tollgate.yaml"),
      keys = user.read("tollgate.secrets.env");
    for (const part of [
      '"https://azure.invalid/openai/v1"',
      '"http://ollama.invalid/v1"',
      "${OPENAI_API_KEY}",
      "kind: bedrock",
      "drain_announce_ms: 5000",
      '"127.0.0.1:8080"',
    ])
      assert.ok(first.includes(part), part);
    assert.doesNotMatch(first, /hidden|groq|localhost|demo/);
    for (const [words, said] of [
      ["init", /exists \(--force/],
      ["init --force --listen 8080", /ADDRESS:PORT/],
      ["init -o no/file", /cannot be written/],
      ["init --force -o .", /not a regular file/],
    ]) {
      const { code, stderr } = await user.tollgate(words);
      assert.deepEqual(
        [code, said.test(stderr), user.read("tollgate.yaml"), user.read("tollgate.secrets.env")],
        [1, true, first, keys],
        stderr,
      );
    }
    await user.shell("chmod 644 tollgate.*; tollgate init --force");
    assert.deepEqual(
      fs.readdirSync(user.folder).map((file) => [file, mode(user, file)]),
      [
        ["tollgate.secrets.env", 0o600],
        ["tollgate.yaml", 0o600],
      ],
    );
    assert.equal(new Set((keys + user.read("tollgate.secrets.env")).match(/[0-9a-f]{64}/g)).size, 4);
    assert.doesNotMatch(first, /[0-9a-f]{64}/);
  },

  async "the keys' file is read as a shell reads it, and is named in errors"(user) {
    await user.shell(`tollgate init --listen ${user.address}`);
    const written = (...lines) => user.write("tollgate.secrets.env", `${lines.join("\n")}\n`);
    const master = `TOLLGATE_MASTER_KEY=${MASTER_KEY}`;
    written("# The keys", `export TOLLGATE_MASTER_KEY="${MASTER_KEY}" # prod`, "TOLLGATE_APP_KEY=first");
    const gateway = await user.serve([]);
    for (const [lines, key] of [
      [["TOLLGATE_APP_KEY=one "], "one"],
      [["TOLLGATE_APP_KEY=two # prod"], "two"],
      [["  TOLLGATE_APP_KEY = 'a\\$b'"], "a\\$b"],
      [[String.raw`TOLLGATE_APP_KEY="a\"b\\c\d"`], String.raw`a"b\c\d`],
      [["#TOLLGATE_APP_KEY=old", "export TOLLGATE_APP_KEY=older", "TOLLGATE_APP_KEY='new'"], "new"],
      ...["#a#b=$c\\", "'open", '"a"b'].map((plain) => [[`TOLLGATE_APP_KEY=${plain}`], plain]),
      [["TOLLGATE_APP_KEY=leaked", "TOLLGATE_APP_KEY=later"], "later"],
    ]) {
      written(`TOLLGATE_MASTER_KEY=${MASTER_KEY} # prod`, ...lines);
      assert.equal((await post(user, "/admin/reload", {}, { key: MASTER_KEY })).status, 200, lines[0]);
      assert.equal((await post(user, "/v1/chat/completions", chat("demo"), { key })).status, 200, lines[0]);
    }
    const replacement = `new-${MASTER_KEY}`;
    written(master, "TOLLGATE_APP_KEY=a", `TOLLGATE_MASTER_KEY=${replacement}`);
    const reload = async (key) => (await post(user, "/admin/reload", {}, { key })).status;
    assert.deepEqual([await reload(MASTER_KEY), await reload(MASTER_KEY), await reload(replacement)], [200, 401, 200]);
    await gateway.stop();
    for (const [lines, said] of [
      [
        [master, "TOLLGATE_APP_KEY='two words'"],
        /^tollgate.secrets.env:2:1: TOLLGATE_APP_KEY is invalid \(expected .* without spaces\)\n/,
      ],
      [[master, `TOLLGATE_APP_KEY=${"x".repeat(300)}`], /^tollgate.secrets.env:2:1: TOLLGATE_APP_KEY is invalid/],
      [
        ["TOLLGATE_APP_KEY=a", "", "TOLLGATE_MASTER_KEY=short"],
        /^tollgate.secrets.env:3:1: TOLLGATE_MASTER_KEY is invalid \(expected 16..256 bytes\)\n/,
      ],
    ]) {
      written(...lines);
      const { code, stdout } = await user.tollgate("check");
      assert.deepEqual(
        [code, said.test(stdout), /tollgate.yaml:\d|two words|short/.test(stdout)],
        [1, true, false],
        stdout,
      );
    }
    user.write("copy.yaml", user.read("tollgate.yaml"));
    assert.match(
      (await user.tollgate("check -c copy.yaml")).stdout,
      /TOLLGATE_MASTER_KEY is not set.* copy.secrets.env.*init -o/,
    );
    written(master, "TOLLGATE_APP_KEY=a", "NOTE=b", "HTTPS_PROXY=not a proxy");
    user.write("tollgate.yaml", `${user.read("tollgate.yaml")}refusal_note: \${NOTE}\nregion: \${NOWHERE}\n`);
    assert.deepEqual((await user.tollgate("check")).stdout.match(/\w+(?= is not set)/g), ["NOWHERE"]);
    assert.doesNotMatch((await user.tollgate("check", { NOWHERE: "north" })).stderr, /proxy/i);
    await user.shell("tollgate check && tollgate init --force", { NOWHERE: "north" });
    assert.match(user.read("tollgate.secrets.env"), /^TOLLGATE_MASTER_KEY=\w+\nTOLLGATE_APP_KEY=\w+\nNOTE=b\n/);
  },

  async "the keys' file replaces no default, and a line that is appended replaces a secret"(user) {
    await user.shell(`tollgate init --listen ${user.address}`);
    const keys = "  - { name: jobs, secret: '${JOBS}' }\n  - { name: web, secret: '${WEB:-secret-by-default}' }\n";
    user.write(
      "tollgate.yaml",
      user.read("tollgate.yaml").replace(/^keys:.*\n/m, (line) => line + keys),
    );
    const lines = "JOBS=secret-that-leaked\nWEB=secret-left-behind\nJOBS=secret-that-is-new\n";
    user.write("tollgate.secrets.env", user.read("tollgate.secrets.env") + lines);
    await user.serve([]);
    const accepted = [];
    for (const key of ["secret-by-default", ...lines.match(/secret-.*/g)])
      if ((await post(user, "/v1/chat/completions", chat("demo"), { key })).status === 200) accepted.push(key);
    assert.deepEqual(accepted, ["secret-by-default", "secret-that-is-new"]);
  },

  async "the keys' file does not fill a variable that is set and empty"(user) {
    await user.shell(`tollgate init --listen ${user.address}`);
    const spare = "  - { name: spare, kind: openai, optional: true, credentials: [{ api_key: '${SPARE}' }] }\n";
    user.write(
      "tollgate.yaml",
      user.read("tollgate.yaml").replace(/^providers:.*\n/m, (line) => line + spare),
    );
    user.write("tollgate.secrets.env", `${user.read("tollgate.secrets.env")}SPARE=secret-left-behind\n`);
    await user.shell("tollgate check > unset.txt; SPARE= tollgate check > empty.txt");
    assert.match(user.read("unset.txt"), /good: 2 providers/);
    assert.match(user.read("empty.txt"), /good: 1 providers/);
  },

  async "the keys' file lies beside any configuration, and yields to the environment"(user) {
    await user.shell(
      `mkdir etc; tollgate init --listen ${user.address}; mv tollgate.yaml etc/own.yml; mv tollgate.secrets.env etc/own.secrets.env`,
    );
    const key = user.read("etc/own.secrets.env").match(/^TOLLGATE_APP_KEY=(.*)/m)[1];
    user.write("etc/own.secrets.env", `\ufeff${user.read("etc/own.secrets.env").replaceAll("\n", "\r\n")}`);
    for (const [env, statuses] of [
      [{}, [200, 401]],
      [{ TOLLGATE_APP_KEY: KEY }, [401, 200]],
    ]) {
      const gateway = await user.serve(["-c", "etc/own.yml"], env);
      assert.deepEqual(
        await Promise.all(
          [key, KEY].map(
            async (each) => (await post(user, "/v1/chat/completions", chat("demo"), { key: each })).status,
          ),
        ),
        statuses,
      );
      await gateway.stop();
    }
    await user.shell("rm etc/own.secrets.env");
    assert.match((await user.tollgate("check -c etc/own.yml")).stdout, /TOLLGATE_MASTER_KEY is not set/);
    await user.shell("tollgate init -o - > whole.yaml; tollgate check -c whole.yaml");
    await user.shell("tollgate init -o alone.yaml; mv alone.yaml etc/moved.yaml; tollgate check -c etc/moved.yaml");
    assert.deepEqual(fs.readdirSync(user.folder).sort(), ["etc", "tollgate-data", "whole.yaml"]);
    user.write(
      "tollgate-data/config.yaml",
      "providers: [{ name: p, kind: vllm, credentials: [{ api_key: in-clear }] }]\n",
    );
    const [, line] = (await user.tollgate("init")).stderr.match(
      /^tollgate.yaml:(\d+): warning: this secret is in clear/,
    );
    assert.match(user.read("tollgate.yaml").split("\n")[line - 1], /in-clear/);
  },

  async "after init a change is refused, until an upgrade serves the new file"(user) {
    await start(user, {}, [...SKIP_INSTALLED, "--data-dir", "store"]);
    const headers = { authorization: `Bearer ${user.read("store/master.key")}`, "content-type": "application/json" };
    const config = async (options) => (await fetch(`${user.base}/admin/config`, { headers, ...options })).json();
    const add = async (id) =>
      config({
        method: "PATCH",
        body: JSON.stringify({
          version: (await config()).version,
          changes: [{ op: "add", path: ["models"], value: { id, provider: "demo" } }],
        }),
      });
    await user.shell("tollgate init --data-dir store -o copy.yaml");
    assert.equal((await add("before")).error, undefined);
    await user.shell("tollgate init --data-dir store");
    assert.match(JSON.stringify((await add("lost")).error), /tollgate upgrade.*config_read_only/);
    if (SKIP_INSTALLED.length)
      skip("/etc/tollgate exists, so the gateway runs with --no-config, and its successor would ignore the file too");
    const written = user.read("tollgate.yaml");
    user.write("tollgate.yaml", written.replace('"store"', '"other"'));
    assert.match((await user.tollgate("upgrade -d store")).stderr, /this file decides listen and data_dir/);
    user.write("tollgate.yaml", `${written}cluster: { enabled: true, keys: ["\${RING_KEY}"] }\n`);
    assert.match(
      (await user.tollgate("upgrade -d store")).stderr,
      /RING_KEY is not set.*add the variable to tollgate.secrets.env/,
    );
    user.write("tollgate.yaml", written);
    const successor = Number((await user.shell("tollgate upgrade")).match(/process (\d+)/)[1]);
    try {
      assert.equal((await add("after")).error, undefined);
      assert.match(user.read("tollgate.yaml"), /before[^]*after/);
      await user.shell("tollgate reload");
    } finally {
      process.kill(successor, "SIGKILL");
    }
  },

  async "-c comes before ./tollgate.yaml, and that before /etc/tollgate"(user) {
    // The user's folder is /etc in a mount namespace of the command's own.
    const inside = (command) =>
      user.spawn(["unshare", "--map-root-user", "--mount", "sh", "-c", `mount -n --bind . /etc && ${command}`]).ended;
    const probe = await inside("true");
    if (probe.code !== 0) skip(`it needs a mount namespace: ${probe.stderr.trim()}`);
    assert.match((await inside("tollgate check")).stderr, /there is no tollgate.yaml/);
    fs.mkdirSync(user.at("tollgate"));
    for (const [file, option] of [
      ["/etc/tollgate/tollgate.yaml", ""],
      ["tollgate.yaml", ""],
      ["other.yaml", "-c other.yaml"],
    ]) {
      user.write(file.replace("/etc/", ""), "wrong: 1");
      for (const command of ["check", `run --listen ${user.address}`]) {
        const { code, stdout } = await inside(`exec tollgate ${command} ${option} 2>&1`);
        assert.deepEqual([code, stdout.split(":")[0]], [1, file], stdout);
      }
    }
  },

  async "a folder that cannot hold the keys is named in one line"(user) {
    user.write("file", "");
    const { code, stderr } = await user.tollgate(`run --no-config --listen ${user.address} --data-dir file/data`);
    assert.equal(code, 1);
    assert.match(stderr, /^tollgate: cannot keep master.key in file\/data .*: Not a directory\n$/);
  },
};

export const suites = [
  userSuite("first minute", tests, async (build) => {
    const mock = await startMock(build);
    return { mock, close: mock.stop };
  }),
];
