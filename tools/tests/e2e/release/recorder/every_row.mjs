// Puts together, for each release, the store that has every kind of row.
import { addPeers } from "../peers.mjs";
import { ask } from "../stores.mjs";
import { isAtLeast } from "./arguments.mjs";
import { writeConfiguration, writeIssuer } from "./configuration.mjs";
import { writeContent, writeContinued, writeKept } from "./content.mjs";
import { writeBatches, writeBudgets, writeCrashedBalance, writePeak, writeTopUps, writeUnaccounted } from "./money.mjs";
import {
  writeAccount,
  writeAgentKey,
  writeMaker,
  writeNamed,
  writePeopleKey,
  writePersonalKeys,
  writeScimUsers,
} from "./people.mjs";
import { writeProjects, writeShares } from "./projects.mjs";
import { writeCrash, writeExpired, writeMoneyWait, writeNewFields, writeReceipts } from "./receipts.mjs";
import { admin, call, send, served } from "./requests.mjs";
import { makeWorkspace, writeBounds, writeOwners, writePolicies, writeSettings, writeTeam } from "./tenants.mjs";

export async function writeEverything(world, writeMore = () => []) {
  const expired = await writeExpired(world),
    key = await makeWorkspace(world);
  return [
    ...expired,
    ...(await writeSettings(world)),
    ...(await writeReceipts(world, key)),
    ...(await writeKept(world, key)),
    ...(await writeMore(world)),
    ...(await writeCrash(world)),
  ];
}

// Release 0.1.1 also keeps facts for replays, and a search index.
export async function writeWithFacts(world, writeMore) {
  const replay = { target: "/admin/what-if", body: { config: null }, only: ["body.replayed", "body.differences"] };
  return [
    replay,
    { target: "/admin/receipts?model=test/best" },
    { target: "/admin/receipts?tag=job%3Dnightly" },
    ...(await writeEverything(world, writeMore)),
  ];
}

// A price update, a dismissed recommendation, and a sink that is behind.
async function writeOperations(world) {
  const prices = {
    source: "a test, 2099-01-01",
    providers: [{ name: "openai", models: [{ names: "gpt-4o-mini", price: { input: 7, output: 9 } }] }],
  };
  await admin(world, "PUT", "catalog", { text: JSON.stringify(prices) });
  const idle = (await admin(world, "GET", "recommendations")).data.find(({ kind }) => kind === "idle_key");
  await admin(world, "POST", `recommendations/${idle.id}/dismiss`, {});
  await ask(world, { step: "what the sink still gets" });
  await world.gateway.stop();
  world.peers.sinkIsUp = false;
  await world.start("2026-12-15T12:02:00Z");
  return [
    { target: "/admin/recommendations?status=dismissed", only: ["body.data.length", "body.data.0.id"] },
    { target: "/v1/models/listed", key: "demo-key", only: ["body.price.input"] },
  ];
}

// Release 0.2.0 also keeps what the functions above write. The questions that change nothing come first.
export async function writeWithPeers(world, writeMore = () => []) {
  await addPeers(world);
  const token = await writeIssuer(world);
  await world.start("2026-11-25T12:00:00Z");
  await writeConfiguration(world);
  await admin(world, "POST", "keys", { name: "idle" });
  await world.gateway.stop();
  const [replay, ...questions] = await writeWithFacts(world, async () => {
    await send(world, call(token));
    return [
      served(call(token)),
      ...(await writeBudgets(world)),
      ...(await writeBatches(world)),
      ...(await writeProjects(world)),
      ...(await writeContent(world)),
      ...(await writeMore(token)),
      ...(await writeOperations(world)),
    ];
  });
  const range = "since=2026-12-15T00:00:00Z&until=2026-12-16T00:00:00Z";
  return [
    ...[
      "budgets",
      "spend?by=user",
      "spend?by=run",
      `spend/breakdown?by=key&then=model&${range}`,
      `receipts/latency?${range}`,
      "receipts?run=job-7",
      "statement?month=2026-12&by=team&time_zone=Europe/Berlin&format=jsonl",
      "guardrails",
      "config/history",
      "audit?action=budget.reset",
    ].map((rest) => ({ target: `/admin/${rest}` })),
    replay,
    { step: "what the sink still gets" },
    ...questions,
  ];
}

// What the releases from 0.3.0 on also keep, in a gateway's store and in a cluster's records alike.
export const writeForPeople = async (world, token) => [
  ...(await writeBounds(world)),
  ...(await (isAtLeast("0.7.0") ? writeCrashedBalance : writeUnaccounted)(world)),
  ...(await writePersonalKeys(world, token)),
  ...(await writeAccount(world, token)),
  ...(await writeTopUps(world)),
  ...(isAtLeast("0.4.0") ? await writeTeam(world) : []),
  ...(isAtLeast("0.5.0")
    ? [{ target: "/admin/workspaces/archive" }, ...(await writePeopleKey(world)), ...(await writeNamed(world))]
    : []),
  ...(isAtLeast("0.6.0") ? await writeOwners(world) : []),
  ...(isAtLeast("0.7.0")
    ? [
        { target: "/admin/teams/declared" },
        ...(await writePolicies(world)),
        ...(await writeShares(world)),
        ...(await writeAgentKey(world)),
        ...(await writeMaker(world)),
        ...(await writeScimUsers(world)),
      ]
    : []),
];

export const writeWithPeople = (world) =>
  writeWithPeers(world, async (token) => {
    if (isAtLeast("0.5.0")) await writePeak(world);
    return [
      ...(await writeNewFields(world)),
      ...(isAtLeast("0.7.0") ? [...(await writeMoneyWait(world)), ...(await writeContinued(world))] : []),
      ...(await writeForPeople(world, token)),
    ];
  });
