// Runs the manual's examples as a reader would, against the demo gateway and the simulator. Only the port differs.
//
//   console   "$ command" lines, each followed by its output; "…" stands for any text, and spacing is free
//   sh        commands without output
//             "console path" and "sh path" need the installation of path.test.mjs, which runs them, and skips "sh demo"
//   js        a module; its "// prints: " comments are its output
//             "js test" is an end-to-end file, whose tests must pass
//   python    a script; its "# prints: " comments are its output
//   yaml      goes through `tollgate check`, with the demo's sections for those that it lacks; it is tollgate.yaml afterwards
//             "yaml path" relies on the file of `tollgate init`, which serves no metrics
//             "yaml litellm" becomes config.yaml
//             "yaml helm" only in containers.md, where `make test-chart` finds and installs it
//             "yaml collector" may name only attributes that the reference of spans has
//   json      must parse
//   sql       only in reference/receipts.md, where `make test-engines` finds and runs it
//   toml      only in coding-agents.md, where `make test-real` finds and uses it
//   c         must be an excerpt of the source
//   mermaid   a diagram; it must begin with its type
//   text      a diagram or a format, never a command
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { issue } from "../support/certificates.mjs";
import { PATH, ROOT, blocks, captures, read, source } from "./pages.mjs";
import { freePort, start, startGateway, startMock, temporaryFolder } from "../support/harness.mjs";

export const DEMO = read("tools/dist/demo/demo.yaml");
export const DEMO_MASTER_KEY = DEMO.match(/TOLLGATE_MASTER_KEY:-(.*)\}/)[1];
export const DEMO_KEY = DEMO.match(/DEMO_KEY:-(.*)\}/)[1];
const DEMO_URL = "http://127.0.0.1:8080",
  ISSUER_URL = "http://127.0.0.1:8082";
const COMMAND_TIMEOUT_MS = Number(process.env.E2E_TIMEOUT_MS ?? 120000) / 2;
const DEMO_DATA = "build/demo-data";

// Stands at build/tollgate. Client commands get the test's port. `run` only checks: its file may name a real provider.
const wrapper = (program, base) => `#!/bin/sh
case $1 in
run) shift; exec '${program}' check "$@" ;;
*) TOLLGATE_URL=${base} exec '${program}' "$@" ;;
esac
`;

// Starts the simulated provider, issuer and LiteLLM, for withDemo().
export async function openSimulators(build) {
  const mock = await startMock(build, 0, ["--obey", "--prompt-cache-seconds", "300"]),
    issuerPort = await freePort();
  const { child } = await start(path.join(ROOT, "tools/dist/demo/issuer.py"), [String(issuerPort)], {
    ready: /listening/,
  });
  const litellm = await start(process.execPath, [path.join(ROOT, "tools/tests/e2e/support/litellm_proxy.mjs")], {
    ready: /listening on (\S+)\n/,
  });
  const close = () => Promise.all([mock.stop(), ...[child, litellm.child].map((each) => (each.kill(), each.ended))]);
  return { build, mock, issuerPort, litellmUrl: litellm.match[1], close };
}

// Calls `use` with a folder that looks like a checkout after `make run`. The gateway starts when it is first needed.
export async function withDemo(
  { build, mock, issuerPort, litellmUrl },
  use,
  launch = (at, config, env) => startGateway(build, { dataDir: at("build"), config, env }),
) {
  const folder = temporaryFolder();
  const at = (file) => path.join(folder, file);
  const port = await freePort();
  const base = `http://127.0.0.1:${port}`;
  const env = {
    PATH: `${at("build")}:${process.env.PATH}`,
    HOME: folder,
    TOLLGATE_PORT: String(port),
    TOLLGATE_DATA: at(DEMO_DATA),
    TOLLGATE_SHARDS: "1",
    TOLLGATE_MASTER_KEY: DEMO_MASTER_KEY,
    DEMO_KEY,
    OPENAI_BASE_URL: `${mock.base}/v1`,
    OPENAI_API_KEY: "sk-simulated",
    ISSUER_PORT: String(issuerPort ?? (await freePort())),
    LITELLM_URL: litellmUrl,
    TOLLGATE_RING_KEY: Buffer.alloc(32, "example").toString("base64"),
  };
  fs.mkdirSync(at("build"));
  fs.writeFileSync(at("build/tollgate"), wrapper(`${build}/tollgate`, base), { mode: 0o700 });
  fs.writeFileSync(
    at(".curlrc"),
    `connect-to = ":${env.ISSUER_PORT}:127.0.0.1:${env.ISSUER_PORT}"\nconnect-to = "::127.0.0.1:${port}"\ndump-header = "${at("headers")}"\nsilent\nshow-error\n`,
  );
  fs.writeFileSync(at("variables"), "");
  fs.symlinkSync(path.join(ROOT, "tools"), at("tools"));
  fs.symlinkSync(path.join(ROOT, "tools/tests/node_modules"), at("node_modules"));

  let gateway = null;
  const serve = async (config = DEMO) => {
    gateway ??= await launch(at, config, env);
    return gateway;
  };
  const stop = async () => {
    const stopping = gateway;
    gateway = null;
    if (stopping) assert.equal((await stopping.stop()).code, 0, stopping.child.output());
  };
  try {
    await use({ build, folder, at, base, issuer: `http://127.0.0.1:${env.ISSUER_PORT}`, env, start: serve, stop });
  } finally {
    await stop();
    fs.rmSync(folder, { recursive: true });
  }
}

// As withDemo(), for a reader who has set nothing up: the script of `make run` serves, and the shell has no master key and no build/ in PATH.
export async function withMakeRun(build, use) {
  const mockPort = await freePort();
  const launch = async (at, _, env) => {
    fs.mkdirSync(at("programs"));
    for (const name of ["tollgate", "mockllm"]) fs.symlinkSync(`${build}/${name}`, at(`programs/${name}`));
    const { child } = await start(path.join(ROOT, "tools/dist/demo/run"), [at("programs")], {
      ready: /Ctrl-C ends the demo/,
      env: { ...env, MOCKLLM_PORT: mockPort },
    });
    return { child, stop: () => (child.kill("SIGTERM"), child.ended) };
  };
  await withDemo(
    { build, mock: { base: `http://127.0.0.1:${mockPort}` } },
    async (demo) => {
      await demo.start();
      await use({ ...demo, env: { PATH: process.env.PATH, HOME: demo.folder, TOLLGATE_DATA: demo.at(DEMO_DATA) } });
    },
    launch,
  );
}

function execute(demo, program, ...args) {
  const result = spawnSync(program, args, {
    cwd: demo.folder,
    env: demo.env,
    encoding: "utf8",
    timeout: COMMAND_TIMEOUT_MS,
    stdio: ["ignore", "pipe", "pipe"],
  });
  assert.equal(
    result.status,
    0,
    `exit status ${result.error ?? result.status}: ${args.at(-1)}\n${result.stdout}${result.stderr}`,
  );
  return result.stdout + result.stderr;
}

export function localized(demo, text) {
  for (const url of captures(text, /(\w+:\/\/[^\s/"']+)/g))
    assert.ok([DEMO_URL, ISSUER_URL].includes(url), `an example may call only the demo, not ${url}`);
  return text.replaceAll(DEMO_URL, demo.base).replaceAll(ISSUER_URL, demo.issuer);
}

const squeezed = (text) => text.replace(/\s+/g, " ").trim();

export function assertOutput(output, shown) {
  const pieces = shown.split("…").map((piece) => squeezed(piece).replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  assert.ok(
    new RegExp(`^${pieces.join(".*")}$`).test(squeezed(output)),
    `the page shows\n${shown}\nbut the output is\n${output}`,
  );
}

// ---- commands that build or take minutes: what they name must exist ----

export function checkMake(words) {
  const makefile = ["Makefile", "tools/build/tasks.mk", "tools/dist/package/package.mk"]
    .map((file) => read(file))
    .join("\n");
  const targets = [
    ...captures(makefile, /^([\w. -]+):(?!=)/gm).flatMap((names) => names.split(" ")),
    ...fs.readdirSync(path.join(ROOT, "tools/build/kconfig")).filter((name) => name.endsWith("_defconfig")),
  ];
  targets.push(
    ...makefile
      .match(/^programs := (.*)/m)[1]
      .split(" ")
      .map((name) => `build/${name}`),
  );
  for (const word of words.filter((each) => !each.startsWith("-"))) {
    const variable = word.match(/^(\w+)=/)?.[1];
    if (variable)
      assert.ok(new RegExp(`\\$\\(?${variable}\\b`).test(makefile), `the Makefile has no variable ${variable}`);
    else assert.ok(targets.includes(word), `the Makefile has no target ${word}`);
  }
}

function checkSimulation(folder, words) {
  const text = source(folder);
  for (const option of words.filter((word) => word.startsWith("--")))
    assert.ok(text.includes(option), `sim has no option ${option}`);
}

// `make release` runs these, except docker. Here they must name a release's file: the bare name would find a stranger's package in a registry.
function checkInstaller(program, words) {
  const version = read("core/version.h").match(/define TOLLGATE_VERSION "(.*)"/)[1];
  const files = [
    `./tollgate_${version}_amd64.deb`,
    `tollgate-${version}-linux-x86_64.tar.gz`,
    `file:tollgate-${version}.tgz`,
    `tollgate-${version}/tollgate`,
    `tollgate-${version}-image.tar`,
    `localhost/tollgate:${version}`,
    `tollgate-${version}-chart.tgz`,
    "SHA256SUMS",
  ];
  assert.ok(
    [program, ...words].some((word) => files.includes(word)),
    `${program} must name one of ${files.join(", ")}`,
  );
}

const checkAgentPage = (text) =>
  assert.ok(read("docs/coding-agents.md").includes(text), "only the agents of coding-agents.md are tested");

const checkChartPage = (text) =>
  assert.ok(read("docs/containers.md").includes(text), "only the chart's values in containers.md are tested");

const checkPathPage = (_, text) =>
  assert.ok(
    PATH.some((page) => read(page).includes(text)),
    "only the pages of the path run on one installation",
  );

const NOT_RUN = [
  [/^(claude|codex|copilot|gemini|opencode)$/, (program, words) => checkAgentPage([program, ...words].join(" "))],
  [/^(apt|tar|npx|docker|helm|sha256sum|tollgate-.*\/tollgate)$/, checkInstaller],
  [/^micromamba$/, (_, words) => assert.ok(words.includes("tollgate"), "only the toolchain's environment is tested")],
  [/^make$/, (_, words) => checkMake(words)],
  [/^build\/sim$/, (_, words) => checkSimulation("fuzz/sim", words)],
  [/^build\/cluster-sim$/, (_, words) => checkSimulation("fuzz/cluster", words)],
  [/^build\/.*_test$/, (program) => fs.accessSync(path.join(ROOT, `${program.slice("build/".length)}.c`))],
  [/^(tools|bench|fuzz|\.ci)\//, (program) => fs.accessSync(path.join(ROOT, program), fs.constants.X_OK)],
];

export const wordsOf = (command) =>
  command
    .replace(/'[^']*'|"[^"]*"|\\\n|\s#.*/g, "")
    .trim()
    .split(/\s+/);

// ---- the kinds of block ----

async function runCommand(demo, command, shown, offline) {
  const [program, ...words] = wordsOf(command.replace(/^(\w+=\w+ +)+|^sudo (?=apt |make )/, ""));
  const check = NOT_RUN.find(([pattern]) => pattern.test(program))?.[1];
  if (check) {
    assert.ok(!shown, `the output of ${program} cannot be checked`);
    check(program, words);
    return;
  }
  assert.match(program, /^(curl|(build\/)?tollgate|cp|export|\w+=.*)$/, `unknown command ${program}`);
  const script = `set -a; . ./variables\n${localized(demo, command)}\nexport -p >variables`;
  if (!offline || !fs.existsSync(demo.at(DEMO_DATA))) await demo.start();
  if (offline) await demo.stop();
  fs.writeFileSync(demo.at("headers"), "");
  const output = execute(demo, "bash", "-eu", "-o", "pipefail", "-c", script);
  const status = captures(fs.readFileSync(demo.at("headers"), "utf8"), /^HTTP\/1.1 (\d+)/gm).at(-1);
  if (status && !shown.startsWith("HTTP/1.1 ")) assert.match(status, /^2/, `status ${status}: ${command}\n${output}`);
  if (shown) assertOutput(output, shown);
}

async function runConsole(demo, text) {
  if (text.startsWith("$ tollgate run\n")) return; // operations/first_minute replays it
  const [before, ...steps] = text.split(/^\$ /m);
  assert.equal(before, "", "a console block begins with a command");
  for (const step of steps) {
    const [command, ...shown] = step.split(/(?<!\\)\n/);
    await runCommand(demo, command, shown.join("\n").trim(), text.includes(DEMO_DATA));
  }
}

async function runShell(demo, text) {
  for (const command of text.split(/(?<!\\)\n/).filter((line) => !/^\s*(#|$)/.test(line)))
    await runCommand(demo, command, "", text.includes(DEMO_DATA));
}

async function runModule(demo, text) {
  // Without a URL, an SDK would call its maker's servers.
  if (/from "(?!node:)/.test(text))
    assert.ok(
      ["baseURL", "baseUrl"].some((name) => text.includes(`${name}: "${DEMO_URL}`)),
      "an SDK example must set baseURL to the demo",
    );
  fs.writeFileSync(demo.at("example.mjs"), localized(demo, text));
  await demo.start();
  assertOutput(
    execute(demo, process.execPath, "--no-warnings", "example.mjs"),
    captures(text, /\/\/ prints: (.*)/g).join("\n"),
  );
}

async function runPython(demo, text) {
  assert.ok(text.includes(`base_url="${DEMO_URL}`), "a Python example must set base_url to the demo");
  fs.writeFileSync(demo.at("example.py"), localized(demo, text));
  execFileSync(path.join(ROOT, "tools/build/setup/python_clients")); // here, because pip needs the developer's environment
  await demo.start();
  assertOutput(
    execute(demo, path.join(ROOT, "tools/tests/python"), "example.py"),
    captures(text, /# prints: (.*)/g).join("\n"),
  );
}

function checkConfiguration(demo, text) {
  const own = captures(text, /^(\w+):/gm);
  const complete = own.includes("admin") && own.includes("providers");
  const rest = complete
    ? []
    : DEMO.split(/^(?=\w+:)/m).filter((section) => ![...own, "teams", "identity"].includes(section.split(":")[0]));
  for (const name of captures(text, /\$\{(\w+)\}/g)) demo.env[name] ??= `example-value-of-${name}`;
  for (const name of captures(text, /cert: (\w+)\.pem/g)) issue(demo.folder, name);
  fs.writeFileSync(demo.at("tollgate.yaml"), text + rest.join(""), { mode: 0o600 });
  // Some examples need a cloud identity or a mounted secret, which the test lacks. No other fault of a credential passes.
  const absent =
    /warning: credential \S+ cannot be used here: (no \w+ credentials were found|api_key_file \/run\/secrets\/\S+ cannot be read)/g;
  assert.doesNotMatch(
    execute(demo, demo.at("build/tollgate"), "check", "-c", "tollgate.yaml").replace(absent, ""),
    /warning:(?! open:)/,
  );
}

function runTestFile(demo, text) {
  const e2e = path.join(ROOT, "tools/tests/e2e"),
    folder = demo.at("tests");
  fs.mkdirSync(folder);
  fs.writeFileSync(`${folder}/example.test.mjs`, text.replaceAll('"../support/', `"${e2e}/support/`));
  execute(demo, process.execPath, `${e2e}/main.mjs`, demo.build, "example.test.mjs", folder);
}

function checkCatalog(demo, text) {
  fs.writeFileSync(demo.at("catalog.yaml"), text);
  checkConfiguration(demo, "catalog: { file: catalog.yaml }\n");
}

function checkExcerpt(_, text) {
  const all = squeezed(source("core", "tls", "store", "proto", "route"));
  for (const piece of text.split("…")) assert.ok(all.includes(squeezed(piece)), `not in the source:\n${piece}`);
}

const KINDS = {
  console: runConsole,
  sh: runShell,
  "sh demo": runShell,
  "yaml path": (demo, text) => checkConfiguration(demo, `${text}telemetry: { metrics: false }\n`),
  "sh path": checkPathPage,
  "console path": checkPathPage,
  js: runModule,
  "js test": runTestFile,
  python: runPython,
  "yaml litellm": (demo, text) => fs.writeFileSync(demo.at("config.yaml"), text),
  "yaml collector": (_, text) => {
    for (const [, name] of text.matchAll(/tollgate\.(\w+)/g))
      assert.match(read("docs/reference/metrics.md"), new RegExp(`under \`tollgate\\.\`: .*\`${name}\``));
  },
  "yaml helm": (_, text) => checkChartPage(text),
  yaml: (demo, text) => (text.startsWith("source:") ? checkCatalog : checkConfiguration)(demo, text),
  json: (_, text) => JSON.parse(text),
  sql: (_, text) =>
    assert.ok(read("docs/reference/receipts.md").includes(text), "only the SQL of reference/receipts.md is tested"),
  toml: (_, text) => checkAgentPage(text),
  c: checkExcerpt,
  mermaid: (_, text) => assert.match(text, /^(flowchart|sequenceDiagram|stateDiagram)\b/),
  text: (_, text) =>
    assert.doesNotMatch(text, /^(\$|curl|make|build\/tollgate) /m, "a command belongs in a console or sh block"),
};

export async function runExamples(demo, name, page) {
  for (const { kind, text, line } of blocks(page)) {
    try {
      assert.ok(
        Object.hasOwn(KINDS, kind),
        `unknown kind of block "${kind}" (expected ${Object.keys(KINDS).join(", ")})`,
      );
      await KINDS[kind](demo, text);
    } catch (cause) {
      throw new Error(`${name}:${line}: ${cause.message}`, { cause });
    }
  }
}
