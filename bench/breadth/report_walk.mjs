// Asks for every report and list: each GET route of the admin API without a parameter in its path, and each reporting command,
// with each grouping, order and format that the API's description or the command's help names.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { MASTER_KEY } from "../../tools/tests/e2e/support/harness.mjs";
import { ask, command } from "./ask.mjs";

const ENDLESS = ["/admin/live", "/admin/receipts/stream"];
const month = new Date(Date.now() - 14 * 86400e3).toISOString().slice(0, 7);
const REQUIRED = { month, model: "large", ids: `vk_${"0".repeat(26)}` };

// Any grouping is paired with these, and any second grouping with `by=user`.
const SECOND_GROUPINGS = ["model", "day"];

// Two million receipts have 100,000 users, which with these are more than the million groups that the manual allows.
const TOO_FINE_FOR_USERS = ["run", "day", "hour", "minute"];

function queriesOf(parameters) {
  const values = (name) => parameters.find((each) => each.name === name)?.schema.enum ?? [];
  const each = (name, queries) =>
    queries.flatMap((query) => values(name).map((value) => ({ ...query, [name]: value })));
  const groupings = [{}, ...each("by", [{}]), ...each("order", [{}])];
  const pairs = each("then", each("by", [{}])).filter(
    ({ by, then }) =>
      by !== then && (by === "user" ? !TOO_FINE_FOR_USERS.includes(then) : SECOND_GROUPINGS.includes(then)),
  );
  const required = Object.fromEntries(
    parameters.filter((one) => one.required).map(({ name }) => [name, REQUIRED[name]]),
  );
  return [...groupings, ...each("format", groupings), ...pairs].map(
    (query) =>
      new URLSearchParams({
        ...required,
        ...query,
        ...(query.by === "tag" && required.month && { tag: "repository" }),
      }),
  );
}

async function targetsOf(world) {
  const api = (await ask(world, "GET", "/openapi.json")).json;
  const resolve = (item) => (item.$ref ? item.$ref.split("/").reduce((at, name) => at[name] ?? at, api) : item);
  return Object.entries(api.paths)
    .filter(([path, { get }]) => get && /^\/admin\/[^{]*$/.test(path) && !ENDLESS.includes(path))
    .flatMap(([path, { get }]) => {
      const parameters = (get.parameters ?? []).map(resolve).map((one) => ({ ...one, schema: resolve(one.schema) }));
      return queriesOf(parameters).map((query) => `${path}?${query}`);
    });
}

async function commandsOf(world) {
  const choices = async (name, option) =>
    (await command(world, "help", name)).stdout
      .match(new RegExp(`${option} WHAT [^]*?: ([\\w,\\s]+?)\\n +-`))[1]
      .split(/,\s+/)
      .map((value) => [name, ...(name === "statement" ? [month] : []), option, value]);
  const spend = await choices("spend", "--by");
  return [
    ...spend,
    ...spend.map((words) => [...words, "--since", "601h"]),
    ...["key", "user", "run"].map((by) => ["spend", "--by", by, "--daily"]),
    ...(await choices("statement", "--by")),
    ...(await choices("statement", "--then")),
    ...[
      "runs",
      "receipts",
      "audit",
      "people list",
      "budgets list",
      "keys list",
      "teams list",
      "spend --savings",
      "what-if --since 30d",
    ].map((line) => line.split(" ")),
  ];
}

// These two keep none of a response, which may have gigabytes. They resolve with what went wrong, if anything.
async function get(world, target) {
  const response = await fetch(world.base + target, { headers: { authorization: `Bearer ${MASTER_KEY}` } });
  if (response.status !== 200) return `${response.status} ${await response.text()}`;
  await response.body.pipeTo(new WritableStream());
}

async function runQuietly(world, words) {
  const env = { TOLLGATE_URL: world.base, TOLLGATE_MASTER_KEY: MASTER_KEY };
  const child = spawn(`${world.build}/tollgate`, words, { env, stdio: ["ignore", "ignore", "pipe"] });
  const [said, [code]] = await Promise.all([child.stderr.toArray(), once(child, "close")]);
  if (code !== 0) return `${code} ${said.join("")}`;
}

export async function walkReports(world) {
  const failures = [];
  async function note(name, asking) {
    const failure = await asking.catch((error) => `${error}`);
    if (failure) failures.push(`${name}: ${failure.slice(0, 200)}`);
  }
  for (const target of await targetsOf(world)) await note(target, get(world, target));
  for (const words of await commandsOf(world)) await note(words.join(" "), runQuietly(world, words));
  assert.equal(failures.length, 0, failures.join("\n"));
}
