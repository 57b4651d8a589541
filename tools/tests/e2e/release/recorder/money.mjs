// Writes budgets, runs, batches, unaccounted money and top-ups.
import path from "node:path";
import { chat, eventually } from "../../support/harness.mjs";
import { saveProvider } from "../peers.mjs";
import { ask } from "../stores.mjs";
import { output } from "./arguments.mjs";
import { beginStalled } from "./receipts.mjs";
import { FORM, admin, call, form, refused, send } from "./requests.mjs";

export async function writeBudgets(world) {
  const budget = {
    daily_usd: 5,
    monthly_usd: 50,
    time_zone: "Europe/Berlin",
    models: [{ match: "test/*", monthly_usd: 10 }],
  };
  const { id, secret } = await admin(world, "POST", "keys", { name: "agent", budget, runs: { max_calls: 1 } });
  const inRun = { ...call(secret, "test/mock", { user: "bob" }), headers: { "x-gateway-run": "job-7" } };
  await eventually(async () => (await ask(world, inRun)).status === 200, "the run begins"); // the other nodes of a cluster may not be ready for it
  await admin(world, "POST", "budgets/reset", { scope: "key", id, window: "daily" });
  await admin(world, "PATCH", `keys/${id}`, { budget: { time_zone: "Asia/Tokyo" } });
  await send(world, call(secret));
  return [{ ...inRun, only: [] }];
}

// One batch is booked, and one still holds its reservation.
export async function writeBatches(world, saved = "provider.json") {
  const key = (await admin(world, "POST", "keys", { name: "batches", budget: { monthly_usd: 5 } })).secret;
  const line = JSON.stringify({
    custom_id: "one",
    method: "POST",
    url: "/v1/chat/completions",
    body: chat("batched", { max_tokens: 100 }),
  });
  const upload = {
    target: "/v1/files",
    key,
    headers: FORM,
    body: form(['"purpose"', "batch"], ['"file"; filename="in.jsonl"', `${line}\n`]),
  };
  const file = (await send(world, upload)).body.id,
    deleted = (await send(world, upload)).body.id;
  const create = {
    target: "/v1/batches",
    key,
    body: { input_file_id: file, endpoint: "/v1/chat/completions", completion_window: "24h" },
  };
  await send(world, { method: "DELETE", target: `/v1/files/${deleted}`, key });
  const booked = (await send(world, create)).body.id;
  await ask(world, { step: "the open batch ends", id: booked, key });
  const open = (await send(world, create)).body.id;
  saveProvider(world.peers.provider, path.join(output, saved));
  return [
    ...["files", `files/${file}/content`, "batches", `batches/${booked}`].map((rest) => ({
      target: `/v1/${rest}`,
      key,
    })),
    refused({ target: `/v1/files/${deleted}`, key }),
    { step: "the open batch ends", id: open, key },
    { ...create, only: ["body.status"] },
  ];
}

// Two calls end without a usage. The first one's money is released in the balance and in the day, and stays held in the month.
export async function writeUnaccounted(world) {
  await admin(world, "POST", "workspaces", { id: "prepaid" });
  await admin(world, "POST", "workspaces/prepaid/deposits", { amount_usd: 1 });
  const { id, secret } = await admin(world, "POST", "keys", {
    name: "unmetered",
    workspace: "prepaid",
    budget: { daily_usd: 1, monthly_usd: 2 },
  });
  const rows = async () => (await admin(world, "GET", "budgets")).data.filter((row) => row.id === id);
  const held = (check) =>
    eventually(async () => check(...(await rows()).map(({ unaccounted_usd }) => unaccounted_usd)), "the money is held");
  await send(world, call(secret, "own/unmetered", { max_tokens: 1000 }));
  await held((day) => day > 0);
  for (const what of [
    { scope: "key", id, window: "daily" },
    { scope: "balance", id: "prepaid" },
  ])
    await admin(world, "POST", "budgets/release", what);
  await send(world, call(secret, "own/unmetered", { max_tokens: 500 }));
  await held((day, month) => day > 0 && month > day);
  return [
    { target: "/v1/me", key: secret, only: ["body.budgets"] },
    { target: "/admin/workspaces/prepaid/balance" },
    { target: "/admin/audit?action=budget.release" },
  ];
}

// From release 0.7.0 on, only a crash leaves unaccounted money. A balance's is released after the first, and stays after the second.
export async function writeCrashedBalance(world) {
  await admin(world, "POST", "workspaces", { id: "prepaid" });
  await admin(world, "POST", "workspaces/prepaid/deposits", { amount_usd: 1 });
  const { secret } = await admin(world, "POST", "keys", { name: "interrupted", workspace: "prepaid" });
  const crashDuringCall = async (max_tokens) => {
    await eventually(async () => (await ask(world, call(secret, "own/unmetered"))).status === 200, "the key is served");
    const { cut } = await beginStalled(world, call(secret, "own/stalling", { max_tokens }));
    await world.crash();
    await cut;
    const isHeld = async () => (await admin(world, "GET", "workspaces/prepaid/balance")).unaccounted_usd > 0;
    await eventually(isHeld, "the money is held", 60000);
  };
  await crashDuringCall(1000);
  await admin(world, "POST", "budgets/release", { scope: "balance", id: "prepaid" });
  await crashDuringCall(500);
  return ["workspaces/prepaid/balance", "audit?action=budget.release", "receipts?error_code=interrupted"].map(
    (rest) => ({ target: `/admin/${rest}` }),
  );
}

// One top-up is credited, and the next has no verdict.
export async function writeTopUps(world) {
  const { peers } = world,
    step = "the top-ups are credited";
  await admin(world, "POST", "workspaces", {
    id: "topped",
    auto_reload: { threshold_usd: 3, amount_usd: 2, webhook_url: `${peers.url}/billing` },
  });
  const key = (await admin(world, "POST", "keys", { name: "topped", workspace: "topped" })).secret;
  peers.chargesMax = 1;
  await eventually(
    async () => (await ask(world, { step, key, usd: 2 })).charges.length === 2,
    "a second top-up is asked for",
  );
  return [{ step, key, usd: 4 }];
}

// The busiest hour of a workspace. The gateway saves it in the look that announces a key's expiry.
// No question shows it, since only an alert of a later day would.
export async function writePeak(world) {
  await send(world, call("demo-key", "dear"));
  const { id } = await admin(world, "POST", "keys", { name: "expiring", expires_at: "2026-12-18T00:00:00Z" });
  const isAnnounced = () => new RegExp(`expir.*${id}`).test(world.gateway.child.output());
  await eventually(isAnnounced, "the key's expiry is announced", 30000);
}
