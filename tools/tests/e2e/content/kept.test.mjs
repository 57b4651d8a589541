// Kept content within its borders: quotas, the disk's reserve, the size of long conversations, and damaged files.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { metric } from "../support/admin.mjs";
import {
  MASTER_KEY,
  chat,
  eventually,
  freePort,
  post,
  run,
  startGateway,
  startMock,
  temporaryFolder,
} from "../support/harness.mjs";

async function open(build) {
  const folder = temporaryFolder(),
    mock = await startMock(build),
    port = await freePort();
  const world = { build, folder, data: path.join(folder, "data"), base: `http://127.0.0.1:${port}` };
  world.start = async (more = "disk_reserve_bytes: 0") => {
    world.gateway = await startGateway(build, {
      dataDir: folder,
      config: `listen: [{ address: "127.0.0.1:${port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${world.data}
shards: 1
log: { access: false }
providers: [{ name: mock, kind: openai_compatible, base_url: "http://127.0.0.1:${mock.port}/v1", credentials: [{ api_key: upstream-secret }] }]
models: [{ id: mock, provider: mock, price: { input: 1, output: 1 } }]
workspaces: [{ id: small, retention: { kept_bytes: 350000 } }, { id: large }]
keys:
  - { name: small, secret: small, workspace: small }
  - { name: modest, secret: modest, workspace: small }
  - { name: capped, secret: capped, workspace: large, retention: { kept_bytes: 250000 } }
  - { name: large, secret: large, workspace: large }
${more}\n`,
    });
  };
  world.stop = async () => assert.equal((await world.gateway.stop()).code, 0, world.gateway.child.output());
  world.close = async () => {
    await world.stop().finally(() => mock.stop());
    fs.rmSync(folder, { recursive: true });
  };
  await world.start();
  return world;
}

async function respond(world, key, body, status = 200) {
  const response = await post(world, "/v1/responses", { model: "mock", ...body }, { key }),
    answer = await response.json();
  assert.equal(response.status, status, JSON.stringify(answer));
  return answer;
}

async function ask(world, key, target, method = "GET") {
  const response = await fetch(`${world.base}/v1/responses/${target}`, {
    method,
    headers: { authorization: `Bearer ${key}` },
  });
  return { status: response.status, body: await response.json() };
}

async function keep(world, key, count, bytes) {
  const ids = [];
  while (ids.length < count) ids.push((await respond(world, key, { input: "x".repeat(bytes) })).id);
  return ids;
}

const statuses = (world, key, ids) => Promise.all(ids.map(async (id) => (await ask(world, key, id)).status));
const questions = async (world, id) =>
  (await ask(world, "large", `${id}/input_items`)).body.data
    .filter((item) => item.role === "user")
    .map((item) => item.content);
const check = (world) => run(path.join(world.build, "tollgate"), ["check", "--receipts", "-d", world.data]);

const borders = {
  "a workspace and a key lose their oldest rows, and nobody else does": async (world) => {
    const bystander = await keep(world, "large", 1, 100000);
    assert.deepEqual(await statuses(world, "small", await keep(world, "small", 5, 100000)), [404, 404, 200, 200, 200]);
    assert.deepEqual(await statuses(world, "capped", await keep(world, "capped", 4, 100000)), [404, 404, 200, 200]);
    assert.deepEqual(await statuses(world, "large", bystander), [200]);
    assert.equal(await metric(world, "tollgate_sealed_evicted_total"), 4);
  },
  "a key that fills its workspace ends no conversation of a key that holds little": async (world) => {
    const [id] = await keep(world, "modest", 1, 1000);
    await keep(world, "small", 5, 100000);
    await respond(world, "modest", { input: "more", previous_response_id: id });
  },
  "responses that were never continued go before a conversation, and leave room for a new one": async (world) => {
    for (const key of ["small", "capped"]) {
      const [first] = await keep(world, key, 1, 1000);
      const turn = await respond(world, key, { input: "more", previous_response_id: first });
      const [opener] = await keep(world, key, 8, 60000).then((ids) => ids.slice(-1));
      await keep(world, key, 1, 60000);
      assert.deepEqual(await statuses(world, key, [first, turn.id, opener]), [200, 200, 200]);
    }
  },
  "a response beyond the quota is sent, and the next turn learns that it was not stored": async (world) => {
    const [id] = await keep(world, "capped", 1, 300000);
    const { error } = await respond(world, "capped", { input: "more", previous_response_id: id }, 404);
    assert.match(error.message, /retention\.kept_bytes.*too large to store/);
  },
  "a turn keeps as much at any length, and the whole history survives a restart and a removed turn": async (world) => {
    const said = [],
      ids = [],
      sizes = [];
    for (let turn = 100; turn < 160; turn++) {
      said.push(`${turn} ${"word ".repeat(200)}`);
      ids.push((await respond(world, "large", { input: said.at(-1), previous_response_id: ids.at(-1) })).id);
      sizes.push(await metric(world, "tollgate_sealed_bytes"));
    }
    assert.ok(sizes[59] - sizes[58] <= sizes[2] - sizes[1] + 16, `${sizes}`);
    assert.equal((await ask(world, "large", ids[30], "DELETE")).status, 200);
    await world.stop();
    await world.start();
    assert.equal((await ask(world, "large", ids[30])).status, 404);
    assert.deepEqual(await questions(world, ids[59]), said);
    const branch = await respond(world, "large", { input: "another way", previous_response_id: ids[40] });
    assert.deepEqual(await questions(world, branch.id), [...said.slice(0, 41), "another way"]);
  },
  "below the disk's reserve calls are served, and nothing is bought that depends on being kept": async (world) => {
    const before = await keep(world, "large", 1, 10);
    await world.stop();
    await world.start(`disk_reserve_bytes: ${2 ** 50}`);
    assert.equal(
      (await respond(world, "large", { input: "Hi", background: true }, 503)).error.code,
      "store_not_writable",
    );
    assert.equal(
      (await post(world, "/v1/chat/completions", chat("mock"), { key: "large", headers: { "idempotency-key": "1" } }))
        .status,
      503,
    );
    assert.equal(await metric(world, "tollgate_upstream_attempts_total"), 0);
    for (const more of [{}, { store: true }, { store: false }, { previous_response_id: before[0] }])
      assert.equal((await respond(world, "large", { input: "Hi", ...more })).store, false);
    assert.deepEqual(await statuses(world, "large", before), [200]);
    await eventually(() => /disk_reserve_bytes/.test(world.gateway.child.output()), "the warning");
  },
};

function flipByte(folder, pattern, placeIn) {
  const size = (name) => fs.statSync(path.join(folder, name)).size;
  const [name] = fs
    .readdirSync(folder)
    .filter((file) => pattern.test(file))
    .sort((a, b) => size(b) - size(a));
  const bytes = fs.readFileSync(path.join(folder, name));
  bytes[placeIn(bytes.length)] ^= 0x55;
  fs.writeFileSync(path.join(folder, name), bytes);
  return name;
}

// Each start moves what was written into a file, and four such files begin a compaction, which reads them all.
const damage = (pattern, placeIn, lostRows) => async (world) => {
  const ids = await keep(world, "large", 10, 20000);
  await world.stop();
  await world.start();
  await world.stop();
  const file = flipByte(path.join(world.data, "kept"), pattern, placeIn);
  const damaged = await check(world);
  let log = "";
  for (let start = 0; start < 5; start++) {
    await world.start();
    await keep(world, "large", 3, 10);
    await world.stop();
    log += world.gateway.child.output();
  }
  await world.start();
  assert.deepEqual(
    (await statuses(world, "large", ids)).filter((status) => status !== 200),
    Array(lostRows).fill(404),
  );
  assert.equal(damaged.code, 1);
  assert.match(damaged.stdout + damaged.stderr, new RegExp(`kept content is damaged.*${file}`));
  await eventually(() => (log + world.gateway.child.output()).includes(file), "the file's name in the log");
  const [aside] = fs.readdirSync(world.data).filter((name) => name.startsWith("kept-damaged-"));
  assert.ok(fs.existsSync(path.join(world.data, aside, file)));
  await world.stop();
  assert.equal((await check(world)).code, 0);
  await world.start();
};

// What a crash leaves: the old database under its name for the rescue, and as much of the new one as `leave` makes.
const crashedRescue = (leave) => async (world) => {
  const kept = path.join(world.data, "kept"),
    old = `${kept}-rescuing`,
    ids = [];
  for (const input of ["one", "two", "three"])
    ids.push((await respond(world, "large", { input, previous_response_id: ids.at(-1) })).id);
  await world.stop();
  fs.renameSync(kept, old);
  leave(old, kept);
  await world.start();
  assert.deepEqual(await questions(world, ids[2]), ["one", "two", "three"]);
  assert.ok(!fs.existsSync(old));
  for (const id of ids) await ask(world, "large", id, "DELETE");
  await world.stop();
  for (const name of fs.readdirSync(world.data).filter((one) => one.startsWith("kept-damaged-")))
    fs.rmSync(path.join(world.data, name), { recursive: true });
  await world.start();
  assert.deepEqual(await statuses(world, "large", ids), [404, 404, 404]);
  assert.equal(await metric(world, "tollgate_sealed_bytes"), 0);
};

const rescues = {
  "before the first row": crashedRescue(() => {}),
  "after the last row": crashedRescue((old, kept) => fs.cpSync(old, kept, { recursive: true })),
  "with a copy that is damaged itself": crashedRescue((old, kept) => {
    fs.cpSync(old, kept, { recursive: true });
    flipByte(kept, /^MANIFEST/, () => 20);
  }),
};

export const suites = [
  { name: "kept, a rescue is resumed", open, tests: rescues },
  { name: "kept", open, tests: borders },
  { name: "kept, a damaged row", open, tests: { "is lost alone": damage(/\.sst$/, (size) => size >> 1, 1) } },
  { name: "kept, a damaged file's end", open, tests: { "loses that file": damage(/\.sst$/, (size) => size - 1, 10) } },
  { name: "kept, a damaged manifest", open, tests: { "stops no call": damage(/^MANIFEST/, () => 20, 10) } },
];
