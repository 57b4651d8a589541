// Each error code and verdict says on whose authority it acts. The program `reference` prints those rows.
import assert from "node:assert/strict";
import { run } from "../support/harness.mjs";
import { captures, errorCodes, read, source } from "./pages.mjs";

const AUTHORITIES = ["operator", "provider", "self-protection"];
const TABLE = "route/admin/openapi/error_codes.c";

async function open(build) {
  const { code, stdout, stderr } = await run(`${build}/reference`, ["authorities"]);
  assert.equal(code, 0, stderr);
  const rows = captures(stdout, /^(.+)$/gm).map((line) => line.split("\t"));
  // A code's own row must not count as a use of it.
  const text = source("route", "proto", "store", "tools/tollgate/editor").replace(read(TABLE), "");
  return { rows, text, close() {} };
}

function problemsOf({ rows, text }) {
  const verdicts = captures(text, /\bVERDICT_(?!COUNT\b)([A-Z_]+)/g).map((name) => `verdict ${name.toLowerCase()}`),
    given = new Set([...errorCodes(text).map((code) => `error ${code}`), ...verdicts]);
  const names = rows.map(([table, name]) => `${table} ${name}`),
    problems = [...given].filter((name) => !names.includes(name)).map((name) => `${name} has no row`);
  for (const [i, [, , authority, reason]] of rows.entries()) {
    if (!AUTHORITIES.includes(authority)) problems.push(`${names[i]} names no authority`);
    if (!/^[A-Z].* .*\.$/.test(reason)) problems.push(`${names[i]} has no sentence`);
    if (!given.has(names[i])) problems.push(`${names[i]} is not used`);
    if (names.indexOf(names[i]) !== i) problems.push(`${names[i]} has two rows`);
  }
  return problems;
}

const tests = {
  "each error code and verdict of the source has one row, and each row is used": (world) =>
    assert.deepEqual(problemsOf(world), []),

  "each kind of gap is found"({ rows, text }) {
    const adding = (code) => ({ rows, text: `${text}\n${code}` }),
      replacing = (...row) => ({ rows: rows.map((each) => (each[1] === row[1] ? row : each)), text });
    for (const [planted, problem] of [
      [adding('api_error_of(429, SLICE("guessed"), SLICE("We guess so."), SLICE_NONE);'), "error guessed has no row"],
      [adding("return VERDICT_GUESSED;"), "verdict guessed has no row"],
      [replacing("verdict", "cooling", "nobody", "It is so."), "verdict cooling names no authority"],
      [replacing("error", "busy", "operator", ""), "error busy has no sentence"],
      [{ rows: [...rows, ["error", "gone", "operator", "It is so."]], text }, "error gone is not used"],
      [{ rows, text: text.replaceAll("VERDICT_SLOWER", "") }, "verdict slower is not used"],
      [{ rows, text: text.replaceAll('SLICE("issuer_not_found")', "") }, "error issuer_not_found is not used"],
      [{ rows: [...rows, rows[0]], text }, `error ${rows[0][1]} has two rows`],
    ])
      assert.ok(problemsOf(planted).includes(problem), problem);
  },
};

export const suites = [{ name: "authorities", open, tests }];
