// Runs the suites: each file exports `suites`, a list of { name, open(build), tests: { name: async (world) => ... } }.
// It runs the file of the name NAME-PART, or else the suites whose file or name contains it. TEST_FILTER in the environment
// is part of the names of the tests to run. tools/tests/suites gives each file a process of its own.
//
// usage: node main.mjs BUILD NAME-PART [FOLDER]
import fs from "node:fs";
import path from "node:path";
import { Skipped } from "./support/skip.mjs";

const [build, part, here = import.meta.dirname] = process.argv.slice(2);
const TEST_TIMEOUT_MS = Number(process.env.E2E_TIMEOUT_MS ?? 120000);
const wanted = process.env.TEST_FILTER ?? "";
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

const files = fs.readdirSync(here, { recursive: true }).filter((name) => name.endsWith(".test.mjs")).sort();
for (const file of files.includes(part) ? [part] : files) {
  const { suites } = await import(path.join(here, file));
  for (const suite of suites) if (`${file} ${suite.name}`.includes(part)) await runSuite(suite);
}
const summary = `${passed} passed, ${failed} failed${skipped ? `, ${skipped} skipped` : ""}\n`;
process.stdout.write(summary, () => process.exit(failed || !(passed + skipped) ? 1 : 0));
