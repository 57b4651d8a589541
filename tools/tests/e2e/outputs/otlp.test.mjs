// Traces and metrics over OTLP, as OpenTelemetry's own message classes read them.
import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import path from "node:path";
import { issue } from "../support/certificates.mjs";
import { eventually, run, startGateway } from "../support/harness.mjs";
import { watchedSuite } from "../support/watched.mjs";

const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736",
  PARENT = "00f067aa0ba902b7";
const tests = path.join(import.meta.dirname, "../..");
const hex = (base64 = "") => Buffer.from(base64, "base64").toString("hex");
const plain = (value) =>
  value.arrayValue?.values.map(plain) ?? ("intValue" in value ? Number(value.intValue) : Object.values(value)[0]);
const flat = (item) => ({
  ...item,
  ...Object.fromEntries(item.attributes.map(({ key, value }) => [key, plain(value)])),
});
const assertHas = (item, wanted) =>
  assert.deepEqual(Object.fromEntries(Object.keys(wanted).map((key) => [key, item[key]])), wanted);

// `statuses` answer the next requests; null leaves one unanswered. `headers` and `body` go with every response.
async function openReceiver(world, tls) {
  const receiver = { requests: [], statuses: [] };
  const handle = async (request, response) => {
    const file = path.join(world.folder, `otlp-${crypto.randomUUID()}`),
      [status = 200] = receiver.statuses.splice(0, 1);
    fs.writeFileSync(file, Buffer.concat(await request.toArray().catch(() => [])));
    receiver.requests.push({ file, status, url: request.url, headers: request.headers, at: performance.now() });
    if (status) response.writeHead(status, receiver.headers).end(receiver.body);
  };
  receiver.port = await world.listen(tls ? https.createServer(tls, handle) : http.createServer(handle));
  receiver.settings = (more = "") =>
    world.settings(`telemetry: { otlp_endpoint: "http://127.0.0.1:${receiver.port}"${more} }`);
  receiver.read = async (signal) => {
    const files = receiver.requests
      .filter(({ url, status }) => url.endsWith(`/v1/${signal}`) && status === 200)
      .map(({ file }) => file);
    const { code, stdout, stderr } = await run(`${tests}/python`, [`${tests}/clients/read_otlp.py`, signal, ...files]);
    assert.equal(code, 0, stderr);
    return JSON.parse(stdout);
  };
  receiver.spans = async () =>
    (await receiver.read("traces")).flatMap(({ resourceSpans }) => resourceSpans[0].scopeSpans[0].spans).map(flat);
  return receiver;
}

export const suites = [
  watchedSuite("otlp", {
    async "a call continues its client's trace with a span for each attempt, and the end sends what is left"(world) {
      const receiver = await openReceiver(world);
      await world.start(
        `${receiver.settings(", service_name: edge")}workspaces: [{ id: default, users: { header: X-User-Id } }]`,
      );
      const call = await world.call(
        "rescued",
        { stream: true, max_tokens: 77 },
        {
          traceparent: `00-${TRACE}-${PARENT}-01`,
          tracestate: "a=b",
          "x-user-id": "u7",
          "x-gateway-run": "job-1",
          "x-gateway-tags": "prompt=v3,app=shop",
        },
      );
      assert.equal((await world.logged(call.id)).trace_id, TRACE);
      await world.stop();

      const [server, served, failed, ...others] = await receiver.spans();
      assert.deepEqual([hex(server.traceId), hex(server.parentSpanId), others], [TRACE, PARENT, []]);
      assertHas(server, {
        name: "POST /v1/chat/completions",
        kind: "SPAN_KIND_SERVER",
        status: undefined,
        "http.response.status_code": 200,
        "tollgate.request_id": call.id,
        "tollgate.cost.usd": 0.00002,
        "gen_ai.request.model": "rescued",
        "gen_ai.response.model": "ok",
        "url.path": "/v1/chat/completions",
        "url.scheme": "http",
        "user.id": "u7",
        "tollgate.run": "job-1",
        "tollgate.tags": "prompt=v3,app=shop",
      });
      const attempt = {
        kind: "SPAN_KIND_CLIENT",
        traceId: server.traceId,
        parentSpanId: server.spanId,
        "gen_ai.operation.name": "chat",
        "gen_ai.provider.name": "openai_compatible",
        "server.address": "127.0.0.1",
        "gen_ai.request.stream": true,
      };
      assertHas(failed, {
        ...attempt,
        name: "chat down",
        status: { code: "STATUS_CODE_ERROR" },
        "error.type": "status",
        "http.response.status_code": 500,
      });
      assertHas(served, {
        ...attempt,
        name: "chat ok",
        "gen_ai.usage.input_tokens": 10,
        "gen_ai.usage.output_tokens": 5,
        "gen_ai.response.finish_reasons": ["stop"],
        "gen_ai.response.model": "m",
        "gen_ai.response.id": "c",
        "gen_ai.usage.cost": 0.00002,
        "gen_ai.conversation.id": "job-1",
        "gen_ai.input.messages": undefined,
        "gen_ai.request.max_tokens": 77,
      });
      const times = [
        server.startTimeUnixNano,
        ...[failed, served].flatMap((span) => [span.startTimeUnixNano, span.endTimeUnixNano]),
        server.endTimeUnixNano,
      ];
      assert.deepEqual(times, times.toSorted());
      assert.deepEqual(
        world.seen.map((sent) => [sent.traceparent, sent.tracestate]),
        [failed, served].map((span) => [`00-${TRACE}-${hex(span.spanId)}-01`, "a=b"]),
      );
      for (const { file } of receiver.requests)
        assert.doesNotMatch(fs.readFileSync(file, "latin1"), /hello|key-for-tests/i);

      const [{ resource, scopeMetrics }] = (await receiver.read("metrics")).at(-1).resourceMetrics;
      const points = Object.fromEntries(
        scopeMetrics[0].metrics.map(({ name, histogram, sum }) => [name, (histogram ?? sum).dataPoints.map(flat)]),
      );
      assert.equal(flat(resource)["service.name"], "edge");
      assert.deepEqual(
        points["gen_ai.client.token.usage"].map((one) => [
          one["gen_ai.token.type"],
          one.sum,
          one.explicitBounds[one.bucketCounts.indexOf("1")],
        ]),
        [
          ["input", 10, 16],
          ["output", 5, 16],
        ],
      );
      assertHas(points["tollgate.cost.usd"][0], { asDouble: 0.00002, "gen_ai.request.model": "ok" });
      for (const [one] of [
        points["gen_ai.client.operation.duration"],
        points["gen_ai.server.time_to_first_token"],
        points["gen_ai.client.operation.time_to_first_chunk"],
      ])
        assert.deepEqual(
          [one.count, one.bucketCounts.length - one.explicitBounds.length, one.explicitBounds.includes(0.01)],
          ["1", 1, true],
        );
    },

    async "sampling follows the client, else trace_percent, and a reload turns the export on and off"(world) {
      const receiver = await openReceiver(world),
        broken = { traceparent: "00-broken", tracestate: "a=b" };
      await world.start(world.settings());
      await world.reload(receiver.settings(", trace_percent: 0"));
      await world.call("ok", {}, broken);
      assert.match(world.seen[0].traceparent, /^00-[\da-f]{32}-[\da-f]{16}-00$/);
      assert.equal(world.seen[0].tracestate, undefined);
      await world.reload(receiver.settings());
      await world.call("ok", {}, { traceparent: `00-${TRACE}-${PARENT}-00` });
      await world.call("ok", {}, {}, "no-such-key");
      await world.call(`x${"é".repeat(200)}`);
      await eventually(() => world.metric("tollgate_otlp_spans_exported_total"), "the span is exported");
      await world.reload(world.settings());
      await world.call("ok", {}, broken);
      assertHas(world.seen.at(-1), broken);
      await world.stop();
      assert.deepEqual(
        (await receiver.spans()).map((span) => [span.parentSpanId, span["error.type"]]),
        [[undefined, "model_not_found"]],
      );
    },

    async "a busy receiver is tried again, a refusal is counted, and a silent one holds up neither calls nor the end"(
      world,
    ) {
      const receiver = await openReceiver(world);
      receiver.statuses.push(503, 200, 400, null);
      await world.start(receiver.settings(", otlp_interval_ms: 0"));
      for (const fate of ["exported", "dropped"]) {
        await world.call("unknown");
        await eventually(
          async () => (await world.metric(`tollgate_otlp_spans_${fate}_total`)) === 1,
          `the span is ${fate}`,
        );
      }
      assert.equal((await world.logged("the OTLP export fails")).status, 503);
      assert.equal(await world.metric("tollgate_otlp_export_failures_total"), 2);
      await world.call("unknown");
      await eventually(() => receiver.requests.length === 4, "the request that gets no answer");
      assert.equal((await world.call("ok")).status, 200);
      await world.stop();
    },

    async "spans that a 200 rejects count as dropped, are logged and are not sent again"(world) {
      const receiver = await openReceiver(world),
        cause = "too old";
      receiver.body = Buffer.from([0x0a, 4 + cause.length, 0x08, 1, 0x12, cause.length, ...Buffer.from(cause)]);
      await world.start(receiver.settings(", otlp_interval_ms: 0"));
      await world.call("unknown");
      assertHas(await world.logged("partial success"), { level: "warn", rejected: 1, cause });
      await eventually(
        async () => (await world.metric("tollgate_otlp_spans_dropped_total")) === 1,
        "the span is dropped",
      );
      assert.equal(await world.metric("tollgate_otlp_spans_exported_total"), 0);
      await world.stop();
      assert.equal(receiver.requests.length, 1);
    },

    async "a retry comes no sooner than Retry-After says"(world) {
      const receiver = await openReceiver(world);
      Object.assign(receiver, { statuses: [429], headers: { "retry-after": "3" } });
      await world.start(receiver.settings(", otlp_interval_ms: 0"));
      await world.call("unknown");
      await eventually(() => world.metric("tollgate_otlp_spans_exported_total"), "the span is exported", 60000);
      assert.ok(receiver.requests[1].at - receiver.requests[0].at > 2900);
    },

    async "OpenTelemetry's variables fill in what the file leaves open, and a bad one stops nothing"(world) {
      const receiver = await openReceiver(world),
        url = `http://127.0.0.1:${receiver.port}`;
      const variables = {
        OTEL_EXPORTER_OTLP_ENDPOINT: `${url}/env`,
        OTEL_EXPORTER_OTLP_HEADERS: "Authorization=Basic%20a%3D, x-version = 4,",
        OTEL_SERVICE_NAME: "named",
        OTEL_RESOURCE_ATTRIBUTES: "deployment.environment.name=prod,host.name=h%2C1,service.name=loses",
      };
      // What the one export of a run says: its URL, two headers and three attributes.
      const exported = async (telemetry, env = {}) => {
        receiver.requests.length = 0;
        world.gateway = await startGateway(world.build, {
          dataDir: world.folder,
          env: { ...variables, ...env },
          config: world.settings(`telemetry: { otlp_interval_ms: 0, ${telemetry} }`),
        });
        await world.call("unknown");
        await world.stop();
        if (!receiver.requests.length) return null;
        const [{ url: target, headers }] = receiver.requests,
          [
            {
              resourceSpans: [{ resource }],
            },
          ] = await receiver.read("traces");
        const values = (name) =>
          resource.attributes
            .filter(({ key }) => key === name)
            .map(({ value }) => plain(value))
            .join("+");
        return [
          target,
          headers.authorization,
          headers["x-version"],
          ...["service.name", "deployment.environment.name"].map(values),
          values("host.name") === "h,1",
        ];
      };
      assert.deepEqual(await exported(""), ["/env/v1/traces", "Basic a=", "4", "named", "prod", true]);
      assert.deepEqual(await exported(`otlp_endpoint: "${url}/v1/traces/"`, { OTEL_SERVICE_NAME: "" }), [
        "/v1/traces",
        undefined,
        undefined,
        "loses",
        "prod",
        true,
      ]);
      assert.deepEqual(
        await exported(
          'otlp_headers: { Authorization: own, x-version: "5" }, service_name: own, resource_attributes: { a: b }',
        ),
        ["/env/v1/traces", "own", "5", "own", "", false],
      );
      assert.deepEqual(
        await exported("", {
          OTEL_EXPORTER_OTLP_HEADERS: "x-version=hidden%0D%0AHost: b",
          OTEL_RESOURCE_ATTRIBUTES: "a",
        }),
        ["/env/v1/traces", undefined, undefined, "named", "", false],
      );
      assert.match(world.said(), /OTEL_EXPORTER_OTLP_HEADERS is ignored/);
      assert.doesNotMatch(world.said(), /hidden/);
      assert.deepEqual(
        await exported(`otlp_endpoint: "${url}"`, {
          OTEL_EXPORTER_OTLP_ENDPOINT: "",
          OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `${url}/other`,
        }),
        ["/v1/traces", undefined, undefined, "named", "prod", true],
      );
      assert.equal(await exported("otlp_endpoint: null"), null);
      for (const env of [
        { OTEL_SDK_DISABLED: "true" },
        { OTEL_EXPORTER_OTLP_PROTOCOL: "grpc" },
        { OTEL_EXPORTER_OTLP_ENDPOINT: "collector:4317" },
        { OTEL_EXPORTER_OTLP_ENDPOINT: url.replace("http", "https"), SSL_CERT_FILE: `${world.folder}/missing.pem` },
      ])
        assert.equal(await exported("", env), null);
      assert.match(world.said(), /OTEL_EXPORTER_OTLP_ENDPOINT is ignored/);
    },

    async "a variable turns off the export of one signal, unless the file names the receiver"(world) {
      const receiver = await openReceiver(world),
        url = `http://127.0.0.1:${receiver.port}`;
      const exported = async (env, telemetry = "") => {
        receiver.requests.length = 0;
        world.gateway = await startGateway(world.build, {
          dataDir: world.folder,
          env: { OTEL_EXPORTER_OTLP_ENDPOINT: url, ...env },
          config: world.settings(`telemetry: { ${telemetry} }`),
        });
        await world.call("unknown");
        await world.stop();
        return [...new Set(receiver.requests.map((request) => request.url.replace("/v1/", "")))].sort().join();
      };
      const neither = { OTEL_TRACES_EXPORTER: "None", OTEL_METRICS_EXPORTER: "prometheus" };
      assert.equal(await exported({ OTEL_TRACES_EXPORTER: "none" }), "metrics");
      assert.equal(await exported({ OTEL_TRACES_EXPORTER: "console, otlp", OTEL_METRICS_EXPORTER: "none" }), "traces");
      assert.equal(await exported(neither), "");
      assert.equal(await exported(neither, "otlp_interval_ms: 60000"), "metrics");
      assert.equal(await exported(neither, "trace_percent: 100"), "traces");
      assert.equal(await exported(neither, `otlp_endpoint: "${url}"`), "metrics,traces");
    },

    async "metrics come at their interval, over TLS, with the header and under the endpoint's path"(world) {
      issue(world.folder, "localhost");
      const [cert, key] = ["pem", "key"].map((end) => fs.readFileSync(`${world.folder}/localhost.${end}`));
      const receiver = await openReceiver(world, { cert, key });
      const settings = (ca) =>
        world.settings(`telemetry: { otlp_endpoint: "https://localhost:${receiver.port}/otlp/", otlp_ca: ${world.folder}/${ca},
  otlp_headers: { X-Token: sesame }, otlp_interval_ms: 1 }`);
      await world.start(settings("issuer.pem"));
      assert.equal((await world.reload(settings("missing.pem"))).status, 400);
      await eventually(() => receiver.requests.length >= 2, "two exports");
      assert.equal(receiver.requests[1].url, "/otlp/v1/metrics");
      assertHas(receiver.requests[1].headers, { "x-token": "sesame", "content-type": "application/x-protobuf" });
      await world.call("ok");
      await eventually(
        async () => (await world.metric("tollgate_otlp_spans_exported_total")) === 2,
        "spans have their turn",
      );
    },
  }),
];
