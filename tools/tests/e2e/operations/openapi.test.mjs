// /openapi.json against a public linter, against the real answers of every route, and through a generated SDK.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { Ajv2020 } from "ajv/dist/2020.js";
import { openBatchWorld, secretOf } from "../support/batch_world.mjs";
import { openAlone, tokenOf } from "../support/bounds_world.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { codeSpans, rows } from "../docs/pages.mjs";
import { KEY, MASTER_KEY, run } from "../support/harness.mjs";
import { openMcpGateway } from "../support/mcp_client.mjs";
import { consent, makeLink, startGuardedServer, startStrictIssuer } from "../support/oauth_server.mjs";
import { walkBatches, walkCluster, walkable, walks } from "../support/openapi_walk.mjs";
import { openWeek } from "../support/week.mjs";

const MODULES = path.join(import.meta.dirname, "../../node_modules");
const OFFLINE = { REDOCLY_TELEMETRY: "off", REDOCLY_SUPPRESS_UPDATE_NOTICE: "true" };

// The description lets later versions add members. Today's gateway may have none that it does not name.
const closed = (text) =>
  JSON.parse(text.replaceAll("#/components/schemas/", ""), (_, value) =>
    value?.type === "object" ? { additionalProperties: false, ...value } : value,
  );

function validatorOf({ components }) {
  const formats = { "date-time": /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$/, binary: true };
  const ajv = new Ajv2020({
    strict: true,
    allowUnionTypes: true,
    inlineRefs: false,
    code: { optimize: false },
    formats,
    schemas: components.schemas,
  });
  return (schema, value, what) =>
    assert.ok(
      ajv.validate(schema, value),
      `${what}: ${JSON.stringify(ajv.errors)}\n${JSON.stringify(value).slice(0, 1500)}`,
    );
}

// A path without parameters wins, as it does in OpenAPI.
const operationsOf = ({ paths }) =>
  Object.entries(paths)
    .sort(([a], [b]) => a.includes("{") - b.includes("{"))
    .flatMap(([template, methods]) =>
      Object.entries(methods).map(([method, operation]) => {
        const name = `${method.toUpperCase()} ${template}`;
        return { ...operation, name, pattern: new RegExp(`^${name.replace(/\{\w+\}/g, "[^/]+")}$`) };
      }),
    );

function checkRequest(world, { name, parameters, requestBody }, url, body) {
  for (const [parameter, text] of url.searchParams) {
    const { schema } =
      parameters.find((each) => each.in === "query" && each.name === parameter) ??
      assert.fail(`${name} lacks ${parameter}`);
    world.validate(
      schema,
      ["integer", "boolean"].includes(schema.type) ? JSON.parse(text) : text,
      `${name}: ${parameter}`,
    );
  }
  if (body instanceof FormData)
    world.validate(requestBody.content["multipart/form-data"].schema, { ...Object.fromEntries(body), file: "" }, name);
  else if (body instanceof URLSearchParams)
    world.validate(requestBody.content["application/x-www-form-urlencoded"].schema, Object.fromEntries(body), name);
  else if (body) world.validate(requestBody.content["application/json"].schema, body, `the body of ${name}`);
  else assert.ok(!requestBody?.required, name);
}

// The live stream has no end, so it is read until it has had both kinds of events.
async function textOf(response) {
  let text = "";
  for await (const piece of response.body.pipeThrough(new TextDecoderStream())) {
    text += piece;
    if (response.url.endsWith("/live") && /event: change[^]*event: sample/.test(text)) break;
  }
  return text;
}

function checkAnswer(world, { name, responses }, { status, headers }, text) {
  const described = responses[status] ?? responses.default,
    [type] = headers.get("content-type").split(";");
  const content =
    described.content[type] ??
    described.content[type.replace(/\/.*/, "/*")] ??
    assert.fail(`${name} lacks ${status} ${type}`);
  if (content.schema?.contentSchema) {
    const items = [...text.matchAll(/^(?:data: )?(\{.*)\n/gm)];
    assert.ok(items.length, name);
    for (const [, item] of items)
      world.validate(content.schema.contentSchema.items, JSON.parse(item), `an item of ${name}`);
  }
  for (const [header, { schema }] of Object.entries(described.headers ?? {}).filter(([each]) => headers.has(each)))
    world.validate(
      schema,
      /integer|number|boolean/.test(schema.type) ? JSON.parse(headers.get(header)) : headers.get(header),
      header,
    );
  if (type !== "application/json") return null;
  world.validate(content.schema, JSON.parse(text), name);
  return JSON.parse(text);
}

const caller =
  (world, base = world.base) =>
  async (method, target, body, { key, headers, status } = {}) => {
    const url = new URL(target, base),
      isForm = body instanceof FormData || body instanceof URLSearchParams;
    const operation =
      world.operations.find(({ pattern }) => pattern.test(`${method} ${url.pathname}`)) ??
      assert.fail(`${method} ${target} is not described`);
    if (!status) checkRequest(world, operation, url, body);
    const bearer = key ?? (operation.security[0]?.admin ? MASTER_KEY : operation.security.length && KEY);
    const response = await fetch(url, {
      method,
      body: isForm ? body : JSON.stringify(body),
      headers: {
        ...(bearer && { authorization: `Bearer ${bearer}` }),
        ...(!isForm && { "content-type": "application/json" }),
        ...headers,
      },
    });
    const text = await textOf(response);
    assert.ok(status ? response.status === status : response.ok, `${method} ${target}: ${response.status} ${text}`);
    operation.succeeded ||= response.ok;
    return checkAnswer(world, operation, response, text);
  };

async function walkDeviceFlow(call, own, person) {
  const form = (path, fields) => call("POST", `/oauth/${path}`, new URLSearchParams(fields));
  const begin = () => form("device_authorization", { surface: "claude_code" });
  const { user_code, device_code } = await begin();
  await call("GET", `/v1/me/device-codes/${user_code}`, undefined, person);
  await call("POST", `/v1/me/device-codes/${user_code}`, {}, person);
  await call("DELETE", `/v1/me/device-codes/${(await begin()).user_code}`, undefined, person);
  const grant_type = "urn:ietf:params:oauth:grant-type:device_code";
  const { access_token: key } = await form("token", { grant_type, device_code });
  await own.reload({ agents: { claude_code: { model: "m" } } });
  for (const path of ["/managed/settings", "/v1/me/codex", "/v1/me/opencode"])
    await call("GET", path, undefined, { key });
  for (const name of ["oauth-authorization-server", "opencode"]) await call("GET", `/.well-known/${name}`);
  await form("revoke", { token: key });
}

async function node(args, env) {
  const { code, stdout, stderr } = await run(process.execPath, args, env);
  assert.equal(code, 0, (stdout + stderr).slice(0, 6000));
  return stdout;
}

const tests = {
  "every route is described, and the manual has the same": ({ operations }) => {
    assert.deepEqual(
      operations.filter(({ operationId, summary }) => !operationId || !summary).map(({ name }) => name),
      [],
      "add them to route/admin/openapi/data",
    );
    const manual = ["Client paths", "Admin paths"]
      .flatMap((heading) => rows("docs/reference/api.md", heading))
      .flatMap(([methods, paths]) =>
        methods.split(", ").flatMap((method) => codeSpans(paths).map((target) => `${method} ${target}`)),
      );
    const api = (names) => names.filter((name) => !name.startsWith("GET /ui")).sort();
    assert.deepEqual(api(operations.map(({ name }) => name)), api(manual));
  },

  // A WebSocket succeeds with 101.
  "Redocly's strict rules find nothing": ({ file }) =>
    node(
      [
        `${MODULES}/.bin/redocly`,
        "lint",
        "--extends=recommended-strict",
        "--skip-rule=operation-2xx-response",
        "--format=stylish",
        file,
      ],
      OFFLINE,
    ),

  "an SDK made by oazapfts compiles and makes its first calls": async ({ dataDir, file, base }) => {
    fs.symlinkSync(MODULES, `${dataDir}/node_modules`);
    fs.copyFileSync(path.join(import.meta.dirname, "../../clients/generated_sdk.mts"), `${dataDir}/main.mts`);
    await node([`${MODULES}/.bin/oazapfts`, "--optimistic", file, `${dataDir}/tollgate.mts`]);
    await node([
      `${MODULES}/.bin/tsc`,
      "--strict",
      "--skipLibCheck",
      "--typeRoots",
      `${dataDir}/none`,
      "--target",
      "es2022",
      "--module",
      "nodenext",
      `${dataDir}/main.mts`,
    ]);
    const { firstCalls } = await import(`${dataDir}/main.mjs`);
    const { costs, ...rest } = await firstCalls(base, MASTER_KEY);
    assert.deepEqual(rest, { words: 3, model: "north/small", tags: { sdk: "generated" }, refusal: "revoked_api_key" });
    assert.deepEqual(costs, Array(3).fill(0.00000345));
  },

  "a member too many, too few or of another type is noticed": ({ validate }) => {
    const good = { p50: 1, p95: 2, p99: 3 };
    validate({ $ref: "Percentiles" }, good);
    for (const wrong of [{ p1: 0 }, { p50: undefined }, { p50: null }])
      assert.throws(() => validate({ $ref: "Percentiles" }, { ...good, ...wrong }));
  },

  "every closed route refuses a stranger as described": async (world) => {
    for (const { name } of world.operations.filter(({ security }) => security.length)) {
      const { error } = await caller(world)(...name.replace(/\{\w+\}/g, "none").split(" "), undefined, {
        key: "unknown",
        status: 401,
      });
      world.validate({ $ref: "ErrorCode" }, name.includes(" /v1beta/") ? error.details[0].reason : error.code, name);
    }
  },

  ...Object.fromEntries(
    Object.entries(walks).map(([name, walk]) => [`the answers of ${name}`, (world) => walk(caller(world), world)]),
  ),

  "the answers of a cluster": (world) =>
    withCluster(world.build, {}, ({ nodes }) =>
      walkCluster(
        nodes.map(({ base }) => caller(world, base)),
        nodes,
      ),
    ),

  // The tests in sockets/ open the WebSockets.
  "the answers of files and batches": async (world) => {
    const own = await openBatchWorld(world.build, { app: "budget: { monthly_usd: 1 }" }),
      call = caller(world, own.base);
    await walkBatches(
      (method, target, body, options) => call(method, target, body, { key: secretOf("app"), ...options }),
      own,
    ).finally(own.close);
  },

  "the answers of personal keys, and to a bound admin": async (world) => {
    const own = await openAlone(world.build),
      call = caller(world, `http://127.0.0.1:${own.port}`);
    try {
      const person = { key: await own.issuer.token({ groups: ["red"] }) },
        lead = { key: await tokenOf(own, { teams: ["red"] }) };
      for (const [path, by] of [
        ["/v1/me/keys", person],
        ["/admin/personal-keys", lead],
      ]) {
        const { id } = await call("POST", "/v1/me/keys", { name: "laptop" }, person);
        await call("POST", `/v1/me/keys/${id}/renew`, undefined, person);
        await call("GET", path, undefined, by);
        await call("GET", `/admin/personal-keys/${id}`, undefined, lead);
        await call("DELETE", `${path}/${id}`, undefined, by);
      }
      await walkDeviceFlow(call, own, person);
      await call("POST", "/admin/alerts/test", { workspace: "ours" });
      await call("GET", "/admin/alerts/sent");
      for (const path of ["me", "status", "cache", "cluster", "spend"])
        await call("GET", `/admin/${path}`, undefined, lead);
    } finally {
      await own.close();
    }
  },

  "the answers of accounts": async (world) => {
    const issuer = await startStrictIssuer(),
      server = await startGuardedServer(issuer),
      by = { key: KEY };
    const own = await openMcpGateway(world.build, {
        keys: { agent: { secret: KEY } },
        projects: {
          tools: [
            { name: "jira", server, identity: { source: "user_oauth" } },
            { name: "wiki", server, identity: { source: "user_oauth" } },
          ],
        },
      }),
      call = caller(world, own.base);
    try {
      for (const account of ["tools/jira", "tools/wiki"]) {
        const link = await makeLink(new URL(own.base), by.key, account);
        await call("GET", `${await consent(link, "ada")}`, undefined, { headers: { cookie: link.cookie } });
      }
      await call("GET", "/oauth/servers/tools/jira/client.json");
      for (const [method, path] of [
        ["GET", ""],
        ["POST", "/tools/jira"],
        ["DELETE", "/tools/jira"],
      ])
        await call(method, `/v1/me/accounts${path}`, undefined, by);
    } finally {
      await own.close().finally(issuer.close);
    }
  },

  "every route has succeeded once": ({ operations }) =>
    assert.deepEqual(
      operations.filter(({ succeeded, responses }) => !succeeded && !responses[101]).map(({ name }) => name),
      [],
      "add them to openapi_walk.mjs",
    ),
};

async function open(build) {
  const world = await openWeek(build, { edit: walkable, receipts: 1500, days: 21 });
  const text = await (await fetch(`${world.base}/openapi.json`)).text(),
    file = path.join(world.dataDir, "openapi.json");
  fs.writeFileSync(file, text);
  return Object.assign(world, { file, operations: operationsOf(closed(text)), validate: validatorOf(closed(text)) });
}

export const suites = [{ name: "openapi", open, tests }];
