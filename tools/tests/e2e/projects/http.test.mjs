// The HTTP gateway: what passes and what does not, what it costs, and what happens when an upstream fails.
import assert from "node:assert/strict";
import crypto from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import { admin, receiptOf } from "../support/admin.mjs";
import { open, read, send } from "../support/client.mjs";
import { openCloud } from "../support/cloud.mjs";
import { KEY, MASTER_KEY, eventually, raw } from "../support/harness.mjs";
import { projectSuite, startUpstream } from "../support/http_project.mjs";
import { oauth2Of } from "../support/identities.mjs";

const secretOf = (name) => `${name}-key-for-tests-0123456789`;
const project = (id, routes) => ({ id, kind: "http", routes });
const route = (name, upstreams, more) => ({
  name,
  path: `/${name}/**`,
  upstreams: upstreams.map((one) => one.url ?? one),
  ...more,
});
const metrics = async (world) => (await send(world, "GET", "/metrics", { key: MASTER_KEY })).body.toString();
const arrival = (upstream) =>
  new Promise((resolve) => (upstream.handle = (request, response) => resolve({ request, response })));

// ---- routes and headers ----

const routeSettings = ({ a }) => ({
  workspaces: [{ id: "default" }, { id: "other" }],
  keys: [
    { name: "demo", secret: KEY },
    { name: "narrow", secret: secretOf("narrow"), endpoints: ["p/rest"] },
    { name: "chat", secret: secretOf("chat"), scopes: ["chat"] },
    { name: "foreign", secret: secretOf("foreign"), workspace: "other" },
  ],
  projects: [
    project("p", [
      { name: "dear", path: "/v1/*/run:now", upstreams: [`${a.url}/dear`] },
      {
        name: "rest",
        path: "/v1/**",
        methods: ["GET", "HEAD", "POST", "OPTIONS"],
        upstreams: [`${a.url}/base/`],
        headers: { "X-Secret": "configured" },
      },
    ]),
    project("all", [{ name: "any", upstreams: [a.url] }]),
    project("long", [{ name: "any", upstreams: [`http://${`${"h".repeat(60)}.`.repeat(4)}localhost:${a.port}`] }]),
  ],
});

const routes = {
  async "a request reaches the upstream below its base, and its response comes back"(world) {
    world.a.handle = (request, response) =>
      request.pipe(response.writeHead(201, { "x-own": "yes", "x-request-id": "theirs" }));
    const answer = await send(world, "POST", "/api/p/v1/items?q=a%2Fb&r=..", {
      body: "hello",
      headers: { "x-mine": "1", "idempotency-key": "k" },
    });
    assert.deepEqual(
      [answer.status, `${answer.body}`, answer.headers["x-own"], answer.headers["x-upstream-request-id"]],
      [201, "hello", "yes", "theirs"],
    );
    const [{ method, url, headers }] = world.a.seen;
    assert.deepEqual(
      [method, url, headers.host, headers["x-mine"], headers["idempotency-key"], headers["content-length"]],
      ["POST", "/base/v1/items?q=a%2Fb&r=..", `127.0.0.1:${world.a.port}`, "1", "k", "5"],
    );
    const receipt = await receiptOf(world, answer.id);
    assert.deepEqual([receipt.api, receipt.endpoint, receipt.status, receipt.error], ["http", "p/rest", 201, null]);
    const { id } = await send(world, "GET", "/api/long");
    assert.match((await receiptOf(world, id)).execution.provider, /^h{60}\./);
    for (const [path, sent] of [
      ["/api/all", "/"],
      ["/api/all/", "/"],
      ["/api/all?x", "/?x"],
    ]) {
      await send(world, "DELETE", path);
      assert.equal(world.a.seen.at(-1).url, sent);
    }
  },

  async "only the keys of the workspace that match the route may call it"(world) {
    const refusal = async (key, method, path) => {
      const { status, code } = await send(world, method, path, { key });
      return `${status} ${code}`;
    };
    for (const method of ["GET", "POST"]) {
      assert.equal(await refusal(null, method, "/api/p/v1/x"), "401 invalid_api_key");
      assert.equal(await refusal(secretOf("chat"), method, "/api/p/v1/x"), "403 scope_missing");
      assert.equal(await refusal(secretOf("foreign"), method, "/api/p/v1/x"), "404 endpoint_not_found");
      assert.equal(await refusal(KEY, method, "/api/nothing/v1/x"), "404 endpoint_not_found");
      assert.equal(await refusal(secretOf("narrow"), method, "/api/p/v1/x/run:now"), "404 endpoint_not_found");
    }
    const refused = await send(world, "DELETE", "/api/p/v1/x");
    assert.deepEqual([refused.status, refused.headers.allow], [405, "GET, HEAD, POST, OPTIONS"]);
    assert.equal(await refusal(KEY, "TRACE", "/api/all/x"), "405 method_not_allowed");
    assert.deepEqual(world.a.seen, []);
    assert.equal((await send(world, "GET", "/api/p/v1/x", { key: secretOf("narrow") })).status, 200);
  },

  async "no spelling leaves its route or the upstream's base"(world) {
    const outcomes = {
      "/v1/a/../b": "/base/v1/b",
      "//v1//./b/": "/base/v1/b/",
      "/x/%2e%2E/%761/b": "/base/v1/b",
      "/v1/x/run%3Anow": "/dear/v1/x/run%3Anow",
      "/v1/x/y/../run:now/": "/dear/v1/x/run:now/",
      "/v1/x/RUN:now": 404,
      "/v1/../admin": 404,
      "/v1/%2e%2e/admin": 404,
      "/v1/../../all/x": 400,
      "/v1/..%2fadmin": 400,
      "/v1/..\\admin": 400,
      "/v1/..%5cadmin": 400,
      "/v1/..;/admin": 400,
      "/v1/x/run:now;a": 404,
      "/v1/%252e%252e/admin": 400,
      "/v1/a%00": 400,
      "/v1/a%0d%0aX:y": 400,
      "/v1/%zz": 400,
      "/v1/a?_method=DELETE": 400,
      "/v1/group%2fname/issues": "/base/v1/group%2Fname/issues",
      "/v1/a%2f..%2f..%2fadmin": 400,
      "/v1/x%2Frun:now": 404,
      "/v1/x%2Fy/run:now": 404,
    };
    for (const [path, outcome] of Object.entries(outcomes)) {
      const { status } = await send(world, "POST", `/api/p${path}`);
      assert.equal(world.a.seen.pop()?.url ?? status, outcome, path);
    }
  },

  async "credentials, cookies, overrides and the headers of one hop stay behind"(world) {
    const dropped = [
      "x-api-key",
      "api-key",
      "cookie",
      "proxy-authorization",
      "keep-alive",
      "te",
      "upgrade",
      "x-private",
      "x-gateway-tags",
      "x-http-method-override",
      "x_http_method_override",
      "x-original-url",
      "forwarded",
      "x-forwarded-port",
      "x-real-ip",
      "x_secret",
    ];
    const headers = {
      ...Object.fromEntries(dropped.map((name) => [name, "a=caller"])),
      connection: "keep-alive, X-Private",
      host: "gateway.example",
      "x-secret": "caller",
      "x-forwarded-for": "192.0.2.1",
      "x-forwarded-proto": "https",
      "x-forwarded-host": "caller",
      via: "1.0 before",
      "max-forwards": "3",
    };
    assert.equal((await send(world, "OPTIONS", "/api/p/v1/x", { headers })).status, 200);
    assert.deepEqual(
      { ...world.a.seen[0].headers },
      {
        host: `127.0.0.1:${world.a.port}`,
        "x-secret": "configured",
        via: "1.0 before, 1.1 tollgate",
        "max-forwards": "2",
        "x-forwarded-for": "127.0.0.1",
        "x-forwarded-proto": "http",
        "x-forwarded-host": "gateway.example",
      },
    );
    assert.equal((await send(world, "OPTIONS", "/api/p/v1/x", { headers: { "max-forwards": "0" } })).status, 400);

    await world.reload({ http: { trusted_proxies: ["127.0.0.1"] } });
    await send(world, "GET", "/api/p/v1/x", { headers });
    assert.deepEqual(
      ["for", "proto", "host"].map((name) => world.a.seen[1].headers[`x-forwarded-${name}`]),
      ["192.0.2.1", "https", "caller"],
    );
  },

  async "a traced call is the parent of its upstream's span"(world) {
    const traceparent = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;
    await send(world, "GET", "/api/p/v1/x", { headers: { traceparent } });
    await world.reload({ telemetry: { otlp_endpoint: world.b.url } });
    await send(world, "GET", "/api/p/v1/x", { headers: { traceparent } });
    const [untraced, traced] = world.a.seen.map(({ headers }) => headers.traceparent),
      span = traced.match(/^00-a{32}-(?!b{16})(\w{16})-01$/)[1];
    assert.equal(untraced, traceparent);
    await eventually(
      () => world.b.seen.some(({ body }) => body?.includes(Buffer.from(span, "hex"))),
      "the span is exported",
      60000,
    );
    await world.reload({});
  },

  async "a stop waits for a call under way"(world) {
    const arrived = arrival(world.a),
      answer = send(world, "POST", "/api/p/v1/x", { agent: false }),
      { response } = await arrived,
      restarted = world.restart();
    await eventually(async () => (await send(world, "GET", "/readyz", { agent: false })).status === 503, "the drain");
    response.end("late");
    assert.equal(`${(await answer).body}`, "late");
    await restarted;
  },

  async "a response cannot act on the gateway's origin"(world) {
    const dropped = [
      "set-cookie",
      "clear-site-data",
      "service-worker-allowed",
      "access-control-allow-origin",
      "strict-transport-security",
      "x-hop",
      "x-gateway-cache",
    ];
    world.a.handle = (request, response) =>
      response
        .writeHead(200, {
          ...Object.fromEntries(dropped.map((name) => [name, "theirs"])),
          connection: "x-hop",
          "content-type": "text/html",
          "x-content-type-options": "theirs",
          "x-gateway-cost-usd": "9",
        })
        .end("<script>1</script>");
    const { headers } = await send(world, "GET", "/api/p/v1/page");
    assert.deepEqual(
      dropped.filter((name) => headers[name]),
      [],
    );
    assert.deepEqual(
      [
        headers["content-security-policy"],
        headers["x-content-type-options"],
        headers["x-gateway-cost-usd"],
        headers.via,
      ],
      ["sandbox; default-src 'none'", "nosniff", "0", "1.1 tollgate"],
    );
  },

  async "a redirect is not followed, and names the project where it stays below the base"(world) {
    const { url } = world.a;
    const locations = {
      [`${url}/base/v1/b?x`]: "/api/p/v1/b?x",
      [`${url.slice(5)}/base`]: "/api/p",
      "/base/v1/b": "/api/p/v1/b",
      "/basement": `${url}/basement`,
      "/admin/keys": `${url}/admin/keys`,
      next: "next",
      [`${url}0/base/x`]: `${url}0/base/x`,
      "https://other.example/base": "https://other.example/base",
    };
    for (const [location, passed] of Object.entries(locations)) {
      world.a.handle = (request, response) => response.writeHead(307, { location }).end();
      const { status, headers } = await send(world, "GET", "/api/p/v1/a");
      assert.deepEqual([status, headers.location, world.a.seen.splice(0).length], [307, passed, 1]);
    }
  },
};

// ---- bodies ----

const bodySettings = ({ a }) => ({
  http: { max_body_bytes: 100000 },
  projects: [
    project("p", [
      route("any", [a]),
      route("small", [a], { max_body_bytes: 100 }),
      route("medium", [a], { max_body_bytes: 200000 }),
    ]),
  ],
});
const CHUNKED = { "transfer-encoding": "chunked" };

const bodies = {
  async "bodies of every size pass with a length and in chunks, on one connection"(world) {
    const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
    for (const size of [0, 1, 20000, 65536, 65537, 3000000])
      for (const headers of [{}, CHUNKED]) {
        const body = crypto.randomBytes(size),
          request = open(world, "PUT", "/api/p/any", { agent, headers }).end(body),
          answer = await read(request);
        assert.ok(answer.body.equals(body), `${size} ${answer.status}`);
        assert.deepEqual(
          [answer.headers["content-length"], request.reusedSocket],
          [`${size}`, world.a.seen.length > 1],
        );
        assert.equal(
          world.a.seen.at(-1).headers["content-length"],
          headers === CHUNKED && size > 65536 ? undefined : `${size}`,
        );
      }
    agent.destroy();
  },

  async "a connection that was asked to close gets no further request, whatever its upstream says"(world) {
    const counts = [],
      server = net.createServer((socket) => {
        const index = counts.push(0) - 1;
        socket
          .on("error", () => {})
          .on("data", (bytes) => {
            if (!/^(GET|POST) /.test(`${bytes}`)) return;
            counts[index]++;
            socket.write("HTTP/1.1 204 No Content\r\n\r\n");
          });
      });
    await once(server.listen(0, "127.0.0.1"), "listening");
    world.closers.push({ close: () => server.close() });
    await world.reload({ projects: [project("p", [route("any", [`http://127.0.0.1:${server.address().port}`])])] });
    const agent = new http.Agent({ keepAlive: true, maxSockets: 1 }); // One connection stays with one worker thread and its pool.
    for (const method of ["GET", "POST", "POST"])
      assert.equal(
        (await send(world, method, "/api/p/any", { agent, body: "{}", headers: { "content-length": 2 } })).status,
        204,
      );
    agent.destroy();
    assert.deepEqual(counts, [1, 2]);
  },

  async "an upstream that ignores the body of a GET does not take it for a request"(world) {
    const heads = [],
      server = net.createServer((socket) =>
        socket
          .on("error", () => {})
          .on("data", (bytes) => {
            for (const head of `${bytes}`.split("\r\n\r\n").slice(0, -1)) {
              if (socket.writableEnded) return;
              heads.push(head.split(" ", 2).join(" "));
              socket[/^connection: close/im.test(head) ? "end" : "write"]("HTTP/1.1 204 No Content\r\n\r\n");
            }
          }),
      );
    await once(server.listen(0, "127.0.0.1"), "listening");
    world.closers.push({ close: () => server.close() });
    await world.reload({ projects: [project("p", [route("any", [`http://127.0.0.1:${server.address().port}`])])] });
    const body = "DELETE /other HTTP/1.1\r\nHost: h\r\n\r\n";
    for (const method of ["GET", "HEAD", "OPTIONS", "DELETE"]) {
      assert.equal(
        (await send(world, method, "/api/p/any", { body, headers: { "content-length": body.length } })).status,
        204,
      );
      assert.deepEqual(heads.splice(0), [`${method} /any`]);
    }
    await world.reload({});
  },

  async "an upstream may respond while it still receives"(world) {
    world.a.handle = (request, response) => request.pipe(response);
    const body = crypto.randomBytes(20000000);
    for (const headers of [{}, CHUNKED])
      assert.ok((await send(world, "POST", "/api/p/any", { body, headers })).body.equals(body));
  },

  async "an upstream's refusal comes before the body has ended"(world) {
    world.a.handle = (request, response) => response.writeHead(403).end("no");
    const request = open(world, "POST", "/api/p/any", { headers: { "content-length": 1000000 } });
    request.write("a");
    assert.equal((await read(request)).status, 403);
    request.destroy();
  },

  async "HEAD, 204 and 304 have no body, and HTTP/1.0 gets no chunks"(world) {
    world.a.handle = (request, response) =>
      response
        .writeHead(Number(request.url.slice(5)), request.method === "HEAD" ? { "content-length": 77 } : {})
        .end("body");
    const ask = (line) => `${line}\r\nHost: h\r\nAuthorization: Bearer ${KEY}\r\n\r\n`;
    const text = await raw(
      world.port,
      ["HEAD /api/p/any/200", "GET /api/p/any/204", "GET /api/p/any/304"]
        .map((line) => ask(`${line} HTTP/1.1`))
        .join("") + ask("GET /api/p/any/200 HTTP/1.0"),
    );
    const parts = text.split("\r\n\r\n");
    assert.deepEqual(
      parts.map((part) => part.slice(0, 12)),
      ["HTTP/1.1 200", "HTTP/1.1 204", "HTTP/1.1 304", "HTTP/1.1 200", "body"],
    );
    assert.match(parts[0], /Content-Length: 77\r/);
    assert.doesNotMatch(text, /chunked/);
  },

  async "Expect is answered by the gateway, and a body above the route's bound is refused"(world) {
    const expecting = (size) =>
      open(world, "POST", "/api/p/small", { headers: { expect: "100-continue", "content-length": size } });
    const request = expecting(100);
    await once(request, "continue");
    assert.equal((await read(request.end("a".repeat(100)))).status, 200);
    assert.equal(world.a.seen.pop().headers.expect, undefined);
    assert.equal((await read(expecting(101).on("continue", assert.fail))).code, "body_too_large");
    assert.equal((await send(world, "POST", "/api/p/small", { body: "a".repeat(101), headers: CHUNKED })).status, 413);
    assert.deepEqual(world.a.seen, []);
  },

  async "an upload that is too large or malformed never ends at the upstream"(world) {
    for (const [rest, responded] of [
      [`186a1\r\n${"a".repeat(100001)}\r\n0\r\n\r\n`, false],
      ["zz\r\n", false],
      [`186a1\r\n${"a".repeat(100001)}\r\n`, true],
      ["zz\r\n", true],
    ]) {
      const arrived = arrival(world.a),
        client = open(world, "POST", "/api/p/medium", { headers: CHUNKED, agent: false }),
        answered = once(client, "response");
      client.write("a".repeat(100000));
      const { request, response } = await arrived,
        received = assert.rejects(request.toArray());
      if (responded) await Promise.all([response.write("begun"), answered]);
      client.socket.write(rest);
      await received;
      const [answer] = await answered;
      if (responded) await assert.rejects(answer.toArray());
      else assert.equal(answer.statusCode, rest.length > 4 ? 413 : 400);
      client.destroy();
    }
  },

  async "events pass as they come, and a client that leaves ends them"(world) {
    const arrived = arrival(world.a),
      client = open(world, "GET", "/api/p/any").end(),
      { response } = await arrived;
    response.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
    const [stream] = await once(client, "response");
    for (const event of ["data: 1\n\n", "data: 2\n\n"]) {
      response.write(event);
      assert.equal(`${await once(stream, "data")}`, event);
    }
    client.destroy();
    await once(response, "close");
    const receipt = await receiptOf(world, stream.headers["x-request-id"]);
    assert.deepEqual([receipt.status, receipt.stream], [499, true]);
  },

  async "a response that breaks is not taken for whole"(world) {
    for (const headers of [{ "content-length": 100 }, {}]) {
      const arrived = arrival(world.a),
        client = open(world, "GET", "/api/p/any").end(),
        { response } = await arrived;
      response.writeHead(200, headers).write("part");
      const [stream] = await once(client, "response");
      response.destroy();
      await assert.rejects(stream.toArray());
      assert.equal((await receiptOf(world, stream.headers["x-request-id"])).error.code, "upstream_error");
    }
  },

  async "a client that neither reads nor can send is cut off"(world) {
    await world.reload({ http: { write_stall_timeout_ms: 300, body_timeout_ms: 1000 } });
    const arrived = arrival(world.a),
      client = open(world, "POST", "/api/p/any").on("response", (response) => response.on("error", () => {}));
    client.end(Buffer.alloc(100000000));
    const { request, response } = await arrived;
    await once(request.on("error", () => {}).pipe(response), "close");
    client.destroy();
    await world.reload({});
  },

  async "a key that is revoked ends its stream"(world) {
    const { json: key } = await admin(world, "POST", "/admin/keys", { name: "brief" });
    world.a.handle = (request, response) => response.write("begun");
    const [stream] = await once(open(world, "GET", "/api/p/any", { key: key.secret }).end(), "response");
    await Promise.all([assert.rejects(stream.toArray()), admin(world, "DELETE", `/admin/keys/${key.id}`)]);
    assert.equal((await receiptOf(world, stream.headers["x-request-id"])).error.code, "revoked_api_key");
  },
};

// ---- money ----

const PRICE = { price: { per_call_usd: 0.25 } };
const moneySettings = ({ a }) => ({
  keys: [
    { name: "demo", secret: KEY },
    { name: "poor", secret: secretOf("poor"), budget: { monthly_usd: 0.3 } },
  ],
  projects: [
    project("first", [route("free", [a])]),
    project("p", [
      route("priced", [a], PRICE),
      route("budget", [a], { ...PRICE, budget: { monthly_usd: 1 } }),
      route("limited", [a], { limits: { rph: 3 } }),
    ]),
  ],
});
const statuses = async (count, ask) =>
  (await Promise.all(Array.from({ length: count }, ask)))
    .map(({ status }) => status)
    .sort()
    .join(" ");

const money = {
  async "a response below 400 has the route's price, and no other"(world) {
    world.a.handle = (request, response) => response.writeHead(Number(request.url.slice(8))).end();
    for (const [status, usd] of [
      [200, 0.25],
      [302, 0.25],
      [404, 0],
      [500, 0],
    ]) {
      const answer = await send(world, "GET", `/api/p/priced/${status}`),
        receipt = await receiptOf(world, answer.id);
      assert.deepEqual(
        [answer.status, answer.headers["x-gateway-cost-usd"], receipt.cost.total_usd, receipt.error?.code],
        [status, `${usd}`, usd, usd ? undefined : "upstream_status"],
      );
    }
    assert.match(await metrics(world), /^tollgate_requests_total\{api="http",class="3xx"\} 1$/m);
  },

  async "a caller who leaves after its request has left pays for it"(world) {
    const arrived = arrival(world.a),
      client = open(world, "POST", "/api/p/priced", { key: secretOf("poor") }).end("a"),
      { response } = await arrived;
    client.destroy();
    await once(response, "close");
    assert.equal((await send(world, "GET", "/api/p/priced", { key: secretOf("poor") })).status, 402);
  },

  async "a route's budget and limits hold on all shards, and after a restart"(world) {
    assert.equal(
      await statuses(6, () => send(world, "GET", "/api/p/budget", { agent: false })),
      "200 200 200 200 402 402",
    );
    assert.equal(
      await statuses(5, () => send(world, "GET", "/api/p/limited", { agent: false })),
      "200 200 200 429 429",
    );
    await world.restart();
    assert.equal(await statuses(1, () => send(world, "GET", "/api/p/budget", { agent: false })), "402");
    assert.equal(await statuses(1, () => send(world, "GET", "/api/p/limited", { agent: false })), "429");
    const row = (await admin(world, "GET", "/admin/budgets")).json.data.find(({ id }) => id === "p/budget");
    assert.deepEqual([row.scope, row.spent_usd, world.a.seen.length], ["endpoint", 1, 7]);
  },
};

// ---- upstreams ----

async function upstreamSettings(world) {
  const { a, b, dead, folder } = world,
    cloud = (world.cloud = await openCloud(folder));
  world.secure = await startUpstream({
    cert: fs.readFileSync(`${folder}/localhost.pem`),
    key: fs.readFileSync(`${folder}/localhost.key`),
  });
  world.closers.push(cloud, world.secure);
  return {
    shards: 1,
    routing: { retries: { budget_percent: 100 }, breaker: { consecutive_failures: 3, open_ms: 300000 } },
    projects: [
      project("p", [
        route("one", [a]),
        route("failing", [a]),
        route("two", [a, b]),
        route("unsafe", [a, b]),
        route("broken", [a, b]),
        route("half", [dead, a]),
        route("halved", [dead, a]),
        route("dead", [dead]),
        route("slow", [a], { timeout_ms: 50 }),
        route("trusted", [world.secure], { tls: { ca: cloud.ca } }),
        route("untrusted", [world.secure]),
        route("insecure", [world.secure], { tls: { insecure: true } }),
        route("token", [a], { identity: oauth2Of(cloud) }),
        route("tokenless", [a], { identity: oauth2Of(cloud, { client_secret: "wrong" }) }),
      ]),
    ],
  };
}
const hangUp = (request) => request.resume().on("end", () => request.socket.destroy());

const upstreams = {
  async "a request that has not left goes to another upstream, with its body"(world) {
    for (const [name, body] of [
      ["half", "small"],
      ["halved", "a".repeat(200000)],
    ]) {
      await eventually(
        async () => {
          const answer = await send(world, "POST", `/api/p/${name}`, { body });
          assert.equal(`${answer.body}`, body);
          return (await receiptOf(world, answer.id)).fallback.attempts.length;
        },
        "the dead upstream is chosen first",
        60000,
      );
    }
    const { status, code, json } = await send(world, "POST", "/api/p/dead");
    assert.deepEqual([status, code], [502, "upstream_unreachable"]);
    assert.match(json.error.message, /was not sent/);
  },

  async "a request that may have had an effect is sent once, also on a pooled connection"(world) {
    for (const [method, times] of [
      ["POST", 1],
      ["PUT", 1],
      ["DELETE", 1],
      ["GET", 2],
    ]) {
      world.a.handle = null;
      await send(world, "GET", "/api/p/one");
      world.a.handle = hangUp;
      const { status, headers } = await send(world, method, "/api/p/one"),
        [before, ...seen] = world.a.seen.splice(0);
      assert.deepEqual(
        [status, seen.length, seen[0].socket === before.socket, headers["x-should-retry"]],
        [502, times, true, times === 1 ? "false" : undefined],
      );
    }
    for (const handle of [hangUp, (request, response) => response.writeHead(503).end()]) {
      world.a.handle = world.b.handle = handle;
      await send(world, "POST", "/api/p/unsafe");
      assert.equal(world.a.seen.splice(0).length + world.b.seen.splice(0).length, 1);
    }
    assert.deepEqual(
      [(await send(world, "GET", "/api/p/two")).status, world.a.seen.length, world.b.seen.length],
      [503, 1, 1],
    );
  },

  async "a breaker takes a failing upstream out, but never the last one"(world) {
    world.a.handle = world.b.handle = (request, response) => response.writeHead(500).end();
    for (let n = 0; n < 5; n++) assert.equal((await send(world, "GET", "/api/p/failing")).status, 500);
    const isOpen = async ({ port }) =>
      (await metrics(world)).includes(`tollgate_http_upstream_open{upstream="p/broken/127.0.0.1:${port}"} 1`);
    while (!(await isOpen(world.a)) && !(await isOpen(world.b))) await send(world, "GET", "/api/p/broken");
    ((await isOpen(world.a)) ? world.b : world.a).handle = null;
    await world.reload({});
    assert.equal(await statuses(20, () => send(world, "POST", "/api/p/broken")), Array(20).fill(200).join(" "));
  },

  async "an upstream that does not respond in time gives 504"(world) {
    world.a.handle = () => {};
    const { status, code } = await send(world, "POST", "/api/p/slow");
    assert.deepEqual([status, code], [504, "upstream_timeout"]);
  },

  async "a certificate is verified as the route says"(world) {
    for (const [name, status] of [
      ["trusted", 200],
      ["insecure", 200],
      ["untrusted", 502],
    ])
      assert.equal((await send(world, "GET", `/api/p/${name}`)).status, status, name);
    assert.equal(world.secure.seen.length, 2);
  },

  async "an https upstream that takes itself for http does not redirect the caller to plain text"(world) {
    world.secure.handle = (request, response) =>
      response.writeHead(307, { location: `http://${request.headers.host}/trusted/` }).end();
    assert.equal((await send(world, "GET", "/api/p/trusted")).headers.location, "/api/p/trusted/");
  },

  async "an identity's token is sent, and renewed when it is rejected"(world) {
    await send(world, "GET", "/api/p/token");
    const { authorization } = world.a.seen[0].headers;
    assert.ok(world.cloud.issued.has(authorization.slice("Bearer ".length)));
    world.a.handle = (request, response) =>
      response.writeHead(request.headers.authorization === authorization ? 401 : 200).end();
    assert.deepEqual([(await send(world, "GET", "/api/p/token")).status, world.a.seen.length], [200, 3]);
    assert.match((await send(world, "GET", "/api/p/tokenless")).json.error.message, /no valid token/);
  },

  async "a name from the admin API is reached only while private_networks.allow has its address"(world) {
    const made = await admin(
      world,
      "POST",
      "/admin/projects",
      project("made", [{ name: "any", upstreams: [`http://localhost:${world.a.port}`] }]),
    );
    assert.equal(made.status, 201, `${made.body}`);
    for (const allow of [[], ["127.0.0.1"], []]) {
      await world.reload({ private_networks: { allow } });
      const { status, json } = await send(world, "GET", "/api/made/x");
      assert.deepEqual([status, world.a.seen.splice(0).length], allow.length ? [200, 1] : [502, 0]);
      if (!allow.length) assert.match(json.error.message, /not in private_networks\.allow/);
    }
  },
};

export const suites = [
  projectSuite("http routes", routeSettings, routes),
  projectSuite("http bodies", bodySettings, bodies),
  projectSuite("http money", moneySettings, money),
  projectSuite("http upstreams", upstreamSettings, upstreams),
];
