// Receipt sinks against a scripted receiver and librdkafka's own broker for tests. ../engines has the real Kafka and ClickHouse.
import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import { issue } from "../support/certificates.mjs";
import { freePort, run, start, startGateway, until } from "../support/harness.mjs";
import { confirmed, failing, idsOf, makeCalls, readTopic, sinkMetric, withSink } from "../support/sinks.mjs";
import { startOn, watchedSuite } from "../support/watched.mjs";

// It takes a batch with `status` 200, leaves it unanswered with null, and resets with "killed". A body above `bytesMax` gets 413.
async function openReceiver(world, tls) {
  const receiver = { status: 200, requests: [], receipts: [] };
  const handle = async (request, response) => {
    const body = Buffer.concat(await request.toArray().catch(() => []));
    receiver.requests.push({ url: request.url, headers: request.headers, bytes: body.length });
    if (receiver.status === "killed") return void request.socket.resetAndDestroy();
    if (body.length > receiver.bytesMax) return void response.writeHead(413).end();
    if (receiver.status === 200)
      receiver.receipts.push(
        ...String(body)
          .split("\n")
          .slice(0, -1)
          .map((line) => JSON.parse(line)),
      );
    if (receiver.status) response.writeHead(receiver.status).end();
  };
  receiver.port = await world.listen(tls ? https.createServer(tls, handle) : http.createServer(handle));
  receiver.url = `url: "http${tls ? "s" : ""}://127.0.0.1:${receiver.port}/in?password=hidden"`;
  receiver.has = (ids) => until(() => new Set(ids).isSubsetOf(new Set(idsOf(receiver.receipts))), "every receipt");
  return receiver;
}

const overHttp = {
  async "a new sink gets all receipts, whole, in the chain's order and in bounded batches"(world) {
    issue(world.folder, "far", { names: "IP:127.0.0.1" });
    const receiver = await openReceiver(world, {
      cert: fs.readFileSync(`${world.folder}/far.pem`),
      key: fs.readFileSync(`${world.folder}/far.key`),
    });
    await world.start(world.settings());
    const ids = await makeCalls(world, 30);
    await world.gateway.reload(
      withSink(world, `${receiver.url}, authorization: Bearer t, ca: ${world.folder}/issuer.pem, batch_bytes: 5000`),
    );
    await confirmed(world, 30);

    assert.deepEqual(idsOf(receiver.receipts), ids);
    for (const { url, headers, bytes } of receiver.requests)
      assert.deepEqual(
        [url, headers.authorization, headers["content-type"], bytes <= 5000],
        ["/in?password=hidden", "Bearer t", "application/x-ndjson", true],
      );
    let last = { block: 0 };
    for (const { chain, ...receipt } of receiver.receipts) {
      assert.deepEqual(receipt, await world.receipt({ id: receipt.request_id }));
      assert.deepEqual([chain.block, chain.index], chain.index ? [last.block, last.index + 1] : [last.block + 1, 0]);
      assert.match(chain.sha256, /^[0-9a-f]{64}$/);
      last = chain;
    }
  },

  async "a batch that is too large for the receiver is split, and no receipt is skipped"(world) {
    const receiver = await openReceiver(world);
    await world.start(world.settings());
    const ids = await makeCalls(world, 30);
    receiver.bytesMax = 100;
    await world.gateway.reload(withSink(world, receiver.url));
    await failing(world);
    receiver.bytesMax = 6000;
    await confirmed(world, 30);
    assert.deepEqual(idsOf(receiver.receipts), ids);
    await world.logged("lower its batch_bytes");
  },

  async "a reload and a restart send nothing twice, and a stop sends what is left"(world) {
    const receiver = await openReceiver(world),
      config = withSink(world, `${receiver.url}, batch_bytes: 1024`);
    await world.start(config);
    const ids = await makeCalls(world, 5);
    await confirmed(world, 5);
    await world.gateway.reload(config);
    ids.push(...(await makeCalls(world, 5)));
    await world.start(config.replace("interval_ms: 10", "interval_ms: 3600000"));
    ids.push(...(await makeCalls(world, 5)));
    await world.stop();
    assert.deepEqual(idsOf(receiver.receipts), ids.sort());
  },

  async "calls go on while the receiver refuses or hangs, and SIGKILL loses no receipt"(world) {
    const receiver = await openReceiver(world),
      config = withSink(world, receiver.url);
    receiver.status = 400;
    await world.start(config);
    const ids = await makeCalls(world, 1);
    assert.equal((await world.logged("a receipt sink fails")).cause, "status 400");
    receiver.status = null;
    ids.push(...(await makeCalls(world, 40)));
    await until(() => sinkMetric(world, "lag_seconds"), "a lag");
    assert.doesNotMatch(world.said(), /hidden/);
    await world.gateway.kill();
    world.gateway = null;

    receiver.status = 503;
    await world.start(config);
    await failing(world);
    receiver.status = 200;
    await confirmed(world, 41);
    assert.deepEqual([idsOf(receiver.receipts), await sinkMetric(world, "lag_seconds")], [ids.sort(), 0]);
    await world.logged("a receipt sink works again");
  },

  async "the successor of a hand-over also sends the receipts of the retired process"(world) {
    const receiver = await openReceiver(world);
    await world.start(withSink(world, receiver.url));
    const ids = await makeCalls(world, 5),
      held = world.call("held"),
      retired = world.gateway.child;
    await until(() => world.held.length, "the held call");
    world.gateway = await startGateway(world.build, {
      dataDir: world.folder,
      config: withSink(world, receiver.url),
      args: ["--take-over"],
    });
    world.held[0]();
    await receiver.has([...ids, (await held).id, ...(await makeCalls(world, 5))]);
    assert.equal((await retired.ended).code, 0);
  },

  async "receipts that expire during an outage are told of, and later ones arrive"(world) {
    const receiver = await openReceiver(world),
      retention = "\nworkspaces: [{ id: default, retention: { receipts_days: 1 } }]";
    await startOn(world, "2030-01-01", world.settings(retention));
    const [id] = await makeCalls(world, 1);
    await startOn(world, "2030-02-01", world.settings(retention));
    assert.equal((await world.ask("POST", "/admin/retention/sweep?confirm_date=2030-02-01")).status, 200);
    assert.equal((await world.ask("GET", `/admin/receipts/${id}`)).status, 404);
    await world.gateway.reload(withSink(world, receiver.url) + retention);
    const later = await makeCalls(world, 2);
    await receiver.has(later);
    assert.deepEqual(idsOf(receiver.receipts), later);
    await world.logged("receipts have expired before they reached a sink");
  },

  async "the audit log arrives whole and in order, through kills of both sides and a clock that is set back"(world) {
    const receiver = await openReceiver(world),
      config = withSink(world, `${receiver.url}, audit: true, batch_bytes: 4096`);
    let teamCount = 0;
    const change = async (count) => {
      for (let i = 0; i < count; i++) await world.ask("POST", "/admin/teams", { id: `t${teamCount++}` });
    };
    const records = () => receiver.receipts.filter(({ type }) => type === "audit");
    const hasAll = () => until(() => records().at(-1)?.object === `t${teamCount - 1}`, "the last record");
    await startOn(world, "2031-01-02", withSink(world, receiver.url));
    await change(3);
    await receiver.has(await makeCalls(world, 1));
    assert.deepEqual(records(), []);
    await world.gateway.reload(config);
    await hasAll();
    for (const status of [200, null, "killed", 200]) {
      receiver.status = status;
      await change(5);
      if (status === "killed") await failing(world);
      await world.gateway.kill();
      world.gateway = null;
      await startOn(world, "2031-01-01", config);
    }
    await hasAll();
    await receiver.has(await makeCalls(world, 1));

    const once = [...new Map(records().map((record) => [record.id, record])).values()];
    const { data } = await world.get("/admin/audit?limit=1000"),
      { node } = receiver.receipts[0];
    assert.deepEqual(
      once,
      data.reverse().map((record) => ({ ...record, type: "audit", node })),
    );
    assert.deepEqual(
      once.filter(({ action }) => action === "team.create").map(({ object }) => object),
      Array.from({ length: teamCount }, (_, i) => `t${i}`),
    );
    const count = records().length;
    await world.start(config);
    await change(1);
    await hasAll();
    assert.equal(records().length, count + 1, "a clean restart repeats nothing");
  },

  async "wrong settings are named, without their secrets"(world) {
    const cases = {
      "topic: t": /sink far has no target/,
      'url: "http://a.example/", brokers: ["a.example:1"]': /url cannot be used with brokers/,
      'url: "http://a.example/", topic: t': /topic cannot be used with url/,
      'url: "http://a.example/?password=hidden&query=INSERT INTO"': /%20 for a space/,
      'url: "http://a.example/", authorization: "hidden\\r\\nHost: b"': /authorization/,
      'brokers: ["a.example:1"], options: { plugin.library.paths: hidden }': /plugin.library.paths cannot be set/,
      'brokers: ["a.example:1"], options: { enable.idempotence: "false" }': /enable.idempotence cannot be set/,
    };
    for (const [members, message] of Object.entries(cases)) {
      fs.writeFileSync(world.file, withSink(world, members), { mode: 0o600 });
      const { code, stdout } = await run(`${world.build}/tollgate`, ["check", "-c", world.file]);
      assert.equal(code, 1, members);
      assert.match(stdout, message);
      assert.doesNotMatch(stdout, /hidden/);
    }
  },
};

const overKafka = {
  async "check warns that OAUTHBEARER gets no token, and takes the keepalive property"(world) {
    const options = 'sasl.mechanism: OAUTHBEARER, socket.keepalive.enable: "false"';
    fs.writeFileSync(world.file, withSink(world, `brokers: ["a.example:1"], options: { ${options} }`), { mode: 0o600 });
    const { code, stdout, stderr } = await run(`${world.build}/tollgate`, ["check", "-c", world.file]);
    assert.equal(code, 0, stdout);
    assert.match(stdout + stderr, /warning: .*cannot get a token for OAUTHBEARER/);
  },

  async "receipts wait for a broker, and a bad property changes nothing"(world) {
    const nowhere = `127.0.0.1:${await freePort()}`;
    const {
      child,
      match: [, broker],
    } = await start("kcat", ["-C", "-b", nowhere, "-t", "idle", "-X", "test.mock.num.brokers=1"], {
      ready: /replaced with (\S+)\n/,
    });
    try {
      await world.start(withSink(world, `brokers: ["${nowhere}"], timeout_ms: 100`));
      const ids = await makeCalls(world, 20);
      await failing(world);
      for (const option of ["security.protocol: hidden", "sasl.mechanism: GSSAPI"]) {
        const { text } = await world.reload(withSink(world, `brokers: ["${broker}"], options: { ${option} }`));
        assert.match(text, /receipt_sinks.far: the property \S+ is unknown, or its value is not supported/);
      }
      await world.gateway.reload(withSink(world, `brokers: ["${broker}"]`));
      await confirmed(world, 20);
      assert.deepEqual(idsOf(await readTopic(broker)), ids);
      assert.doesNotMatch(world.said(), /hidden|^[^{\n]/m);

      await world.gateway.reload(withSink(world, `brokers: ["${broker}"], audit: true`));
      const teams = ["a", "b", "c", "d", "e", "f"];
      for (const id of teams) await world.ask("POST", "/admin/teams", { id });
      const made = async () => (await readTopic(broker)).filter(({ action }) => action === "team.create");
      await until(async () => (await made()).length === teams.length, "the audit records");
      assert.deepEqual(
        (await made()).map(({ object }) => object),
        teams,
      );
    } finally {
      child.kill("SIGKILL");
    }
  },
};

const hasKafka = fs.readFileSync(`${process.argv[2]}/.config`, "utf8").includes("CONFIG_KAFKA=y");
export const suites = [watchedSuite("sinks", { ...overHttp, ...(hasKafka && overKafka) })];
