// Runs the suites: each file exports `suites`, a list of { name, open(build), tests: { name: async (world) => ... } }.
// With NAME-PART the matching suites run in this process. Without it each file runs in a process of its own,
// and E2E_SET chooses the files of `make test` (short) or of `make test-long` (long).
//
// usage: [E2E_SET=short|long] node main.mjs BUILD [NAME-PART [FOLDER]]
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { run } from "./support/harness.mjs";
import { Skipped } from "./support/skip.mjs";

const fileOf = (name) => `${name}.test.mjs`;
// These files keep the processors busy, so each runs alone: a test beside them could miss a provider's timeout.
const ALONE = ["access/tls_scan", "dashboard/dashboard", "metering/race", "neighbours/neighbours", "operations/overload", "outputs/log", "store/durability"].map(fileOf);
const LONG = [...ALONE, ...[
  // These need programs that only `make test-long` installs: Python's SDKs, promtool, kcat, strace, tinyproxy or further shells.
  "clients/gemini_python", "clients/batches_python", "clients/python", "clients/sdk_routes", "clients/sdk_types", "docs/docs", "operations/command_line", "outputs/monitoring", "outputs/otlp",
  "outputs/sinks", "providers/identity_sdks", "providers/proxy", "providers/wildcards", "store/damage", "translation/threads",
  "mcp/sdks", "clients/more_routes",
  "sockets/python", "metering/reconcile_long",
  // These are slow.
  "clients/gemini",
  "sockets/transport",
  "access/tokens", "dashboard/sign_in", "dashboard/conversation", "dashboard/forms",
  "mcp/lists", "mcp/subscriptions",
  "metering/budget_zones", "metering/statements", "operations/local_gateway",
  "cluster/budgets", "cluster/standing",
  "access/names", "access/holder",
  "translation/background", "translation/conversations",
  "cluster/voters", "routing/differential",
  "cluster/runs", "metering/runs",
  "cluster/deaths", "cluster/config", "cluster/growth", "cluster/payments", "cluster/totals",
  "clients/batches", "cluster/batches", "store/batch_deaths", "store/batch_doubts", "metering/batch_windows",
  "access/projects", "cluster/projects",
  "content/prompt_cache",
  "release/cluster",
  "mcp/calls", "mcp/conformance", "mcp/state",
  "content/semantic_encoder",
  "operations/on_demand",
  "providers/identity",
  "projects/http_cluster", "projects/http_faults", "projects/http_large",
  "access/tls_chains", "clients/libraries", "cluster/output_caps", "operations/busy", "operations/openapi", "store/exports",
  "metering/savings", "operations/recommendations_apply", "operations/recommended", "store/retention",
  "cluster/objects", "cluster/queries", "metering/budgets", "metering/limits_restarts", "operations/editor", "operations/handover",
  "operations/what_if", "outputs/live", "outputs/watch", "providers/engines", "routing/breakers", "store/clocks",
  "access/endless", "access/leaving", "operations/held_bytes", "routing/apart",
  "access/bounds", "access/personal_keys",
  "dashboard/overview", "dashboard/tenants", "dashboard/accounts",
  "mcp/accounts", "mcp/callers", "mcp/clients", "mcp/differential", "mcp/odd_servers",
  "clients/gemini_readme", "clients/long_answers_python", "providers/clouds_python",
].map(fileOf)];
// The other files mostly wait.
const WIDTH = Math.min(os.availableParallelism() + 1, 8);

const [build, part = "", here = import.meta.dirname] = process.argv.slice(2);
const TEST_TIMEOUT_MS = Number(process.env.E2E_TIMEOUT_MS ?? 120000);
const wanted = process.env.TEST ?? "";
let passed = 0, failed = 0, skipped = 0;

function withTimeout(promise, name) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`${name}: not done after ${TEST_TIMEOUT_MS} ms`)), TEST_TIMEOUT_MS);
  });
  return Promise.race([promise, late]).finally(() => clearTimeout(timer));
}

function report(name, error, beganMs) {
  const took = `(${((performance.now() - beganMs) / 1000).toFixed(1)} s)`;
  if (!error) {
    passed++;
    console.log(`  PASS    ${name} ${took}`);
  } else if (error instanceof Skipped) {
    skipped++;
    console.log(`  SKIP    ${name}: ${error.message}`);
  } else {
    failed++;
    console.log(`  FAIL    ${name} ${took}\n${String(error.stack ?? error).replace(/^/gm, "          ")}`);
  }
}

async function runSuite(suite) {
  const tests = Object.entries(suite.tests).filter(([name]) => `${suite.name}: ${name}`.includes(wanted));
  let world, beganMs = performance.now();
  if (!tests.length) return;
  try {
    world = await suite.open(build);
  } catch (error) {
    report(`${suite.name}: start`, error, beganMs);
    return;
  }
  for (const [name, test] of tests) {
    let problem = null;
    beganMs = performance.now();
    try {
      await withTimeout(test(world), name);
    } catch (error) {
      problem = error;
    }
    report(`${suite.name}: ${name}`, problem, beganMs);
  }
  beganMs = performance.now();
  try {
    await withTimeout(world.close(), "end");
  } catch (error) {
    report(`${suite.name}: end`, error, beganMs);
  }
}

async function runHere(files) {
  for (const file of files) {
    const { suites } = await import(path.join(here, file));
    for (const suite of suites) if (`${file} ${suite.name}`.includes(part)) await runSuite(suite);
  }
}

async function runInChild(file) {
  const beganMs = performance.now();
  const { code, signal, stdout, stderr } = await run(process.execPath, [import.meta.filename, build, file]);
  const [summary, good, bad] = stdout.match(/^(\d+) passed, (\d+) failed.*\n/m) ?? ["", "0", "0"];
  process.stdout.write(`${stdout.replace(summary, "")}${stderr}  TIME    ${file}: ${Math.round((performance.now() - beganMs) / 1000)} s\n`);
  passed += Number(good);
  failed += Number(bad);
  if (bad === "0" && (code !== 0 || good === "0")) report(file, `its process ended with ${code ?? signal} and no result`);
}

async function runInChildren(files, width) {
  const bytes = (file) => fs.statSync(path.join(here, file)).size;
  const queue = files.toSorted((a, b) => bytes(b) - bytes(a)); // long files first, so that all lanes end together
  await Promise.all(Array.from({ length: width }, async () => {
    while (queue.length) await runInChild(queue.shift());
  }));
}

const files = fs.readdirSync(here, { recursive: true }).filter((name) => name.endsWith(".test.mjs")).sort();
if (part) {
  await runHere(files.includes(part) ? [part] : files);
} else {
  const set = process.env.E2E_SET, chosen = files.filter((file) => !set || LONG.includes(file) === (set === "long"));
  if (set) for (const file of LONG) if (!files.includes(file)) report(file, "LONG names this file, but it does not exist");
  await runInChildren(chosen.filter((file) => !ALONE.includes(file)), WIDTH);
  await runInChildren(chosen.filter((file) => ALONE.includes(file)), 1);
}
const summary = `${passed} passed, ${failed} failed${skipped ? `, ${skipped} skipped` : ""}\n`;
process.stdout.write(summary, () => process.exit(failed || !(passed + skipped) ? 1 : 0));
