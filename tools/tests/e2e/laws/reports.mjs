// Law 3: each report that shows money is held against the providers' own bill.
import fs from "node:fs";
import { admin } from "../support/admin.mjs";
import { until } from "../support/harness.mjs";
import { MODELS } from "./company.mjs";

// Where a provider's count never came, the gateway may be wrong by this share of what was billed for those attempts.
const ESTIMATE_ERROR = 0.3,
  ROUNDING_USD = 1e-6,
  SPREAD_MS = 30000;

// How the bill names the group of an attempt. A sum of all has the one group "all".
const GROUPS = {
  all: () => "all",
  provider: ({ provider }) => provider,
  credential: ({ credential }) => credential.replace(".", "/"),
  model: ({ provider, model }) => `${provider}/${model}`,
};

const linesOf = (text) => text.split("\n").filter(Boolean).map(JSON.parse);
// No cell before the amounts has a comma.
const csvOf = (text) => {
  const [names, ...rows] = text
    .trim()
    .split(/\r?\n/)
    .map((line) => line.replaceAll('"', "").split(","));
  return rows.map((cells) => Object.fromEntries(names.map((name, at) => [name, cells[at]])));
};

// A receipt lists its attempts if one before the last was billed.
const attemptsOf = ({ execution, cost }) => (cost.attempts?.length ? cost.attempts : [{ ...execution, ...cost }]);
const nameIn = (by, row) =>
  by === "all" ? "all" : by === "credential" ? `${row.provider}/${row.credential}` : row[by];
const ofReceipts = (receipts, by) => receipts.flatMap(attemptsOf).map((each) => [nameIn(by, each), each.total_usd]);
const ofRows = (rows, by) =>
  rows.map((row) => [by === "all" ? by : (row[by] ?? row.name), Number(row.spend_usd ?? row.total_usd)]);

async function sumOfMetric({ nodes }, name, label) {
  const texts = await Promise.all(nodes.map(async (node) => (await admin(node, "GET", "/metrics")).text));
  const lines = texts.flatMap((text) => text.match(new RegExp(`^${name}[{ ].*`, "gm")) ?? []);
  return lines.map((line) => [label ? new RegExp(`${label}="([^"]*)"`).exec(line)[1] : "all", +line.split(" ").at(-1)]);
}

// Each gives pairs of a group's name and USD with the fee, or nothing if the settings have no such report.
const REPORTS = {
  "the list of receipts": {
    by: ["provider", "credential", "model"],
    read: (_, by, { receipts }) => ofReceipts(receipts, by),
  },
  "the export of receipts": {
    by: ["all"],
    read: async (company, by) => ofRows(csvOf(await company.api("GET", "/receipts?format=csv")), by),
  },
  "the sink": {
    by: ["provider"],
    async read({ settings, providers }, by, { receipts }) {
      if (!settings.receipt_sinks) return null;
      const arrived = () => [...new Map(providers.receipts.map((each) => [each.request_id, each])).values()];
      await until(() => arrived().length >= receipts.length, "the sink has all receipts");
      return ofReceipts(arrived(), by);
    },
  },
  "the spend": {
    by: ["provider", "model"],
    read: async (company, by) => ofRows((await company.api("GET", `/spend?by=${by}`)).data, by),
  },
  "the daily usage": {
    by: ["provider"],
    read: async (company, by) => ofRows(csvOf(await company.api("GET", `/usage?by=${by}`)), by),
  },
  "the breakdown": {
    by: ["provider", "credential", "model"],
    read: async (company, by) => ofRows((await company.api("GET", `/spend/breakdown?by=${by}`)).data, by),
  },
  "a filter of the breakdown": {
    by: ["model"],
    read: (company) =>
      Promise.all(
        Object.values(MODELS).map(async (id) => {
          const { total } = await company.api("GET", `/spend/breakdown?model=${id.split("/")[1]}`);
          return [id, total.spend_usd];
        }),
      ),
  },
  "the statement": {
    by: ["provider", "credential", "model"],
    read: async (company, by, { day }) =>
      ofRows(linesOf(await company.api("GET", `/statement?month=${day.slice(0, 7)}&then=${by}&format=jsonl`)), by),
  },
  "the runs": { by: ["all"], read: async (company, by) => ofRows((await company.api("GET", "/runs")).data, by) },
  "the team's budget": {
    by: ["all"],
    async read(company) {
      if (!company.settings.teams.web.budget?.monthly_usd) return null;
      const { data } = await company.api("GET", "/budgets");
      const rows = data.filter(({ scope, window, match }) => scope === "team" && window === "monthly" && !match);
      return rows.map((row) => ["all", row.spent_usd]);
    },
  },
  "the balance": {
    by: ["all"],
    async read(company) {
      if (!company.settings.models[MODELS.opus].hosted) return null;
      const { data } = await company.api("GET", "/workspaces/default/transactions?limit=1000");
      return data.filter(({ amount_usd }) => amount_usd < 0).map(({ amount_usd }) => ["all", -amount_usd]);
    },
  },
  "the metrics": {
    by: ["all", "provider"],
    read: (company, by) =>
      by === "all"
        ? sumOfMetric(company, "tollgate_cost_usd_total")
        : sumOfMetric(company, "tollgate_model_cost_usd_total", by),
  },
};

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

function differences(bill, by, rows, feeFactor) {
  const billed = Map.groupBy(bill, GROUPS[by]),
    shown = Map.groupBy(rows, ([name]) => name);
  return [...new Set([...billed.keys(), ...shown.keys()])].flatMap((name) => {
    const attempts = billed.get(name) ?? [],
      billedUsd = sum(attempts.map(({ usd }) => usd)),
      doubtUsd = ESTIMATE_ERROR * sum(attempts.map(({ usd, isUncounted }) => (isUncounted ? usd : 0))),
      shownUsd = sum((shown.get(name) ?? []).map(([, usd]) => usd)) / feeFactor;
    if (Math.abs(shownUsd - billedUsd) <= doubtUsd + ROUNDING_USD) return [];
    return [`${name}: billed ${billedUsd.toFixed(6)} ± ${doubtUsd.toFixed(6)} USD, shown ${shownUsd.toFixed(6)}`];
  });
}

// A stream's headers leave before its cost is known.
function wrongHeaders(bill, responses, feeFactor) {
  return responses.flatMap(({ headers }, call) => {
    const usd = headers["x-gateway-cost-usd"],
      own = bill.filter((attempt) => attempt.call === call);
    return usd === undefined ? [] : differences(own, "all", [["all", Number(usd)]], feeFactor);
  });
}

// The provider's bill as a file, with the tolerance that its uncounted attempts need.
async function reconcile(company, provider, day) {
  const attempts = company.providers.bill.filter((attempt) => attempt.provider === provider),
    usd = sum(attempts.map((attempt) => attempt.usd)),
    doubtUsd = ESTIMATE_ERROR * sum(attempts.map((attempt) => (attempt.isUncounted ? attempt.usd : 0))),
    file = `${company.cluster.folder}/${provider}.csv`;
  if (!usd) return [];
  fs.writeFileSync(file, `day,usd\n${day},${usd.toFixed(9)}\n`);
  const percent = `${Math.max(1, Math.ceil((100 * doubtUsd) / usd))}`;
  const ended = await company.command(
    "reconcile",
    "--provider",
    provider,
    "--bill",
    file,
    "--tolerance-percent",
    percent,
  );
  return ended.code ? [ended.stdout + ended.stderr] : [];
}

// Resolves with the breaches, each with a `text` and `details`. With `only`, it looks for no breach of another text.
export async function auditReports(company, responses, only) {
  const { bill } = company.providers,
    feeFactor = 1 + (company.settings.workspaces.default.platform_fee_percent ?? 0) / 100;
  const served = responses.filter(({ status }, call) => status === 200 || bill.some((each) => each.call === call));
  const receipts = await until(async () => {
    const { data } = await company.api("GET", "/receipts?limit=1000");
    return served.every(({ id }) => data.some(({ request_id }) => request_id === id)) && data;
  }, "each call has its receipt");

  const day = receipts[0]?.timestamp.slice(0, 10);
  if (!day) return [];

  const checks = [
    ["the header of the cost", () => wrongHeaders(bill, responses, feeFactor)],
    ...Object.entries(REPORTS).flatMap(([name, report]) =>
      report.by.map((by) => [
        by === "all" ? name : `${name} by ${by}`,
        async () => {
          const rows = await report.read(company, by, { receipts, day });
          return rows ? differences(bill, by, rows, feeFactor) : [];
        },
      ]),
    ),
    ...["alpha", "beta"].map((provider) => [`reconcile for ${provider}`, () => reconcile(company, provider, day)]),
  ];
  let open = checks
    .map(([name, check]) => ({ law: 3, text: `${name} differs from the bill`, check }))
    .filter(({ text }) => text === (only ?? text));
  // One node hears of another's spend a moment later, so a cluster's reports get time to become right.
  const endMs = performance.now() + (company.nodes.length > 1 ? SPREAD_MS : 0);
  await until(async () => {
    const isLast = performance.now() >= endMs;
    for (const each of open) each.details = (await each.check()).join("\n");
    open = open.filter(({ details }) => details);
    return isLast || !open.length;
  }, "the reports are read");
  return open;
}
