// MCP and HTTP projects in the admin API: what it refuses, who sees what, and where the values of headers go.
import assert from "node:assert/strict";
import path from "node:path";
import { open, send } from "../support/client.mjs";
import { MASTER_KEY, eventually, run, startGateway } from "../support/harness.mjs";
import { projectSuite } from "../support/http_project.mjs";
import { startMcpServer, tool } from "../support/mcp_server.mjs";
import { admin, openToRestart } from "../support/tenancy_world.mjs";

const HIDDEN = "…";
const ALLOW = "private_networks: { allow: [127.0.0.1] }\n";
const DECLARED = `projects:
  - { id: file-tools, kind: mcp, servers: [{ name: s, url: "http://127.0.0.1:9/\${TOKEN}", headers: { X-Key: hidden-literal } }] }
  - id: file-api
    kind: http
    routes: [{ name: r, upstreams: ["http://127.0.0.1:9/\${TOKEN}"], headers: { X-Key: "\${TOKEN}" }, proxy: "http://u:hidden-password@127.0.0.1:9" }]
`;
const ENV = { TOKEN: "hidden-variable", TOLLGATE_KEK: "a".repeat(64) };

// No call is made to these.
const server = (more) => ({ name: "wiki", url: "http://127.0.0.1:9/mark-mcp", ...more });
const route = (more) => ({
  name: "query",
  upstreams: ["http://127.0.0.1:9/mark-a", "http://127.0.0.1:9/mark-b"],
  ...more,
});
const mcp = (more) => ({ kind: "mcp", servers: [server(more)] });
const http = (more) => ({ kind: "http", routes: [route(more)] });

async function ok(world, method, target, body, key) {
  const answer = await admin(world, method, `/admin/${target}`, body, key);
  assert.ok(answer.status < 300, answer.text);
  return answer.json;
}

async function refusal(world, method, target, body, key) {
  const {
    status,
    json: { error },
  } = await admin(world, method, `/admin/${target}`, body, key);
  return `${status} ${error?.code} ${error?.param}: ${error?.message}`;
}

async function restart(world, config, env = ENV) {
  assert.equal((await world.gateway.stop()).code, 0);
  world.gateway = await startGateway(world.build, { dataDir: world.dataDir, config, env });
}

const tests = {
  async "bad input is refused with its place, and nothing is stored"(world) {
    await restart(world, world.config + DECLARED);
    for (const [body, expected] of [
      [
        { servers: [server()] },
        /^400 invalid_value servers: a project of kind endpoints has no servers \(expected kind: mcp\)/,
      ],
      [
        { ...mcp(), endpoints: [{ slug: "e" }] },
        /^400 invalid_value endpoints: a project of kind mcp has no endpoints/,
      ],
      [
        { kind: "mcp", servers: [{ name: "s", command: "npx", args: ["x"] }] },
        /servers\.command: .*starts no stdio server.*docs\/mcp\.md/,
      ],
      [{ kind: "mcp", servers: [server(), server()] }, /servers\.name: name "wiki" appears twice/],
      [mcp({ url: "http://10.1.2.3/mcp" }), /servers\.url: .*address is private/],
      [http({ upstreams: ["http://127.0.0.1:9", "http://[fd00::1]"] }), /routes\.upstreams: .*address is private/],
      [mcp({ url: "${URL}" }), /servers\.url: /],
      [mcp({ url: "http://127.0.0.1:9/…" }), /servers\.url: /],
      [mcp({ identity: { source: "azure", scope: "s" } }), /servers\.identity: .*only the configuration file/],
      [http({ tls: { insecure: true } }), /routes\.tls: .*only the configuration file/],
      [http({ proxy: "http://127.0.0.1:9" }), /routes\.proxy: .*only the configuration file/],
      [http({ headers: { "X-Key": "hidden-\r\nHost: b" } }), /routes\.headers\.X-Key: .*control character/],
      [http({ headers: { "X-Key": HIDDEN } }), /^400 secret_required routes\.headers: /],
    ]) {
      const said = await refusal(world, "PUT", "projects/bad", body);
      assert.match(said, expected);
      assert.doesNotMatch(said, /hidden-/);
    }
    assert.match(await refusal(world, "GET", "projects/bad"), /^404/);
    assert.match(await refusal(world, "PATCH", "projects/file-api", { routes: [] }), /^409 declared_in_config/);
  },

  async "nobody sees a header's value, and a URL is whole only for those who may change it"(world) {
    await ok(world, "PUT", "projects/tools", mcp({ headers: { Authorization: "Bearer hidden-1" } }));
    await ok(world, "POST", "projects", { id: "api", ...http({ headers: { "X-Key": "hidden-2" } }) });
    for (const role of ["viewer", "billing", "developer", "admin", "owner"]) {
      const { secret } = await ok(world, "POST", "tokens", { name: role, role });
      const changes = ["developer", "admin", "owner"].includes(role);
      const { text, json } = await admin(world, "GET", "/admin/projects", undefined, secret);
      assert.doesNotMatch(text, /hidden-/);
      assert.deepEqual(text.match(/mark-\w+/g), changes ? ["mark-a", "mark-b", "mark-mcp"] : null, role);
      assert.deepEqual(json.data.find(({ id }) => id === "api").routes[0].headers, { "X-Key": HIDDEN });
      assert.equal(
        (await admin(world, "PATCH", "/admin/projects/tools", { max_streams: 5 }, secret)).status,
        changes ? 200 : 403,
      );
    }
    for (const target of ["audit", "audit?format=csv"]) {
      const { text } = await admin(world, "GET", `/admin/${target}`);
      assert.match(text, /project\.create/);
      assert.doesNotMatch(text, /hidden-|mark-/);
    }
    assert.doesNotMatch((await admin(world, "GET", "/admin/config")).text + world.gateway.child.output(), /hidden-/);
    assert.equal((await run("grep", ["-rlE", "hidden-[12]", path.join(world.dataDir, "data")])).stdout, "");
  },

  async "a stored value is kept only for its own name and URLs"(world) {
    const headersAfter = async (more) => (await ok(world, "PATCH", "projects/api", http(more))).routes[0].headers;
    const kept = { headers: { "X-Key": HIDDEN } },
      other = "http://127.0.0.1:9/other";
    assert.deepEqual(await headersAfter({ timeout_ms: 5 }), kept.headers);
    for (const more of [
      { upstreams: [other] },
      { ...kept, upstreams: [...route().upstreams, other] },
      { ...kept, name: "renamed" },
      { headers: { "X-Other": HIDDEN } },
    ])
      assert.match(await refusal(world, "PATCH", "projects/api", http(more)), /^400 secret_required routes\.headers/);
    const asServer = { kind: "mcp", routes: [], servers: [{ name: "query", url: route().upstreams[0], ...kept }] };
    assert.match(await refusal(world, "PATCH", "projects/api", asServer), /^400 secret_required/);
    await headersAfter({ headers: { "X-Key": "k".repeat(1500) } });
    assert.match(
      await refusal(world, "PATCH", "projects/api", http({ headers: { "X-Key": HIDDEN, B: "b".repeat(1500) } })),
      /too large/,
    );
    assert.deepEqual(await headersAfter({ upstreams: [other], headers: {} }), {});
    assert.match(await refusal(world, "PATCH", "projects/api", http(kept)), /^400 secret_required/);
  },

  async "another TOLLGATE_KEK is noticed at the start"(world) {
    await assert.rejects(
      restart(world, world.config, { TOLLGATE_KEK: "b".repeat(64) }),
      /headers of project tools cannot be opened/,
    );
    world.gateway = await startGateway(world.build, { dataDir: world.dataDir, config: world.config, env: ENV });
  },
};

const served = {
  async "the upstream gets the kept value, also after a reload and a restart"(world) {
    const { a, b } = world,
      change = (more) => ok(world, "PUT", "projects/api", http({ upstreams: [a.url], ...more }));
    const sent = async () => (await send(world, "GET", "/api/api/x"), a.seen.pop().headers);
    await change({ upstreams: [a.url, b.url], headers: { "X-Key": "one two", "X-Gone": "g", "X-Plain": "${PATH}" } });
    await change({ headers: { "x-key": HIDDEN, "X-Plain": HIDDEN, "X-New": "n" } });
    for (const step of [() => change({ timeout_ms: 50000 }), () => world.reload(), () => world.restart()]) {
      await step();
      const headers = await sent();
      assert.deepEqual(
        ["key", "gone", "plain", "new"].map((name) => headers[`x-${name}`]),
        ["one two", undefined, "${PATH}", "n"],
      );
    }
    assert.deepEqual(
      (await ok(world, "GET", "projects?kind=http")).data.map(({ id }) => id),
      ["api", "file"],
    );
    assert.deepEqual(
      (await ok(world, "GET", "projects?kind=endpoints")).data.map(({ id }) => id),
      ["texts"],
    );
  },

  async "a route's test tells each upstream's status or failure, and sends nothing with an effect"(world) {
    const { a, b } = world,
      test = (body) => ok(world, "POST", "projects/file/test", body);
    b.handle = (request, response) => response.writeHead(401).end("hidden-body");
    const { method, path: target, upstreams } = await test();
    assert.deepEqual(
      [method, target, ...upstreams.map(({ ok: good, status }) => [good, status])],
      ["GET", "/v1/", [true, 200], [false, 401], [false, null]],
    );
    assert.deepEqual(
      [a.seen[0].url, a.seen[0].headers["x-key"], a.seen[0].headers.authorization],
      ["/base/v1/", "hidden-file", undefined],
    );
    assert.doesNotMatch(JSON.stringify(upstreams), /hidden-|base/);
    assert.equal((await test({ route: "write", path: "/items/./7" })).method, "HEAD");
    assert.deepEqual([a.seen[1].method, a.seen[1].url], ["HEAD", "/items/7"]);
    for (const body of [
      { path: "/v1/../items/7" },
      { path: "/v1/a b\r\nX: y" },
      { path: "/v1/?a" },
      { route: "none" },
      { route: 1 },
      { method: "POST" },
      "[]",
    ])
      assert.match(await refusal(world, "POST", "projects/file/test", body), /^400/, JSON.stringify(body));
    assert.equal(a.seen.length, 2);
    assert.match(await refusal(world, "POST", "projects/texts/test"), /^409 not_testable/);
    assert.match(await refusal(world, "POST", "projects/none/test"), /^404 project_not_found/);
    const { secret } = await ok(world, "POST", "tokens", { name: "v", role: "viewer" });
    assert.match(await refusal(world, "POST", "projects/file/test", {}, secret), /^403/);
  },

  async "an MCP project's test asks each server anew, and tells its tools or why it is down"(world) {
    const wiki = await startMcpServer({ tools: [tool("search"), tool("erase")] });
    world.closers.push(wiki);
    world.a.handle = (request, response) => response.writeHead(401).end("hidden-body");
    await ok(world, "PUT", "projects/tools", {
      kind: "mcp",
      servers: [
        server({ url: wiki.url, tools: ["s*"], headers: { "X-Key": "hidden-3" } }),
        server({ name: "locked", url: `${world.a.url}/hidden-path` }),
        server({ name: "gone", url: world.dead }),
      ],
    });
    const test = async () => (await ok(world, "POST", "projects/tools/test")).servers;
    const states = await test();
    assert.deepEqual(
      states.map(({ name, state, tools }) => [name, state, ...tools.map((each) => each.name)]),
      [
        ["wiki", "up", "wiki_search"],
        ["locked", "down"],
        ["gone", "down"],
      ],
    );
    assert.deepEqual(
      [states[0].revision, states[1].status, typeof states[2].error, wiki.requests.at(-1).headers["x-key"]],
      ["2026-07-28", 401, "string", "hidden-3"],
    );
    assert.doesNotMatch(JSON.stringify(states) + world.gateway.child.output(), /hidden-/);
    wiki.tools.push(tool("sum"));
    assert.equal((await test())[0].tool_count, 2);

    const { secret } = await ok(world, "POST", "tokens", { name: "onlooker", role: "viewer" });
    wiki.tools.push(tool("sort"));
    const known = await ok(world, "GET", "projects/tools/servers", undefined, secret);
    assert.deepEqual(
      known.servers.map(({ state, tool_count }) => [state, tool_count]),
      [
        ["up", 2],
        ["down", null],
        ["down", null],
      ],
    );
  },

  async "a test ends when its client leaves"(world) {
    world.a.handle = () => {};
    await ok(world, "PUT", "projects/silent", mcp({ url: world.b.url }));
    world.b.handle = () => {};
    for (const [project, upstream] of [
      ["silent", world.b],
      ["file", world.a],
    ]) {
      const request = open(world, "POST", `/admin/projects/${project}/test`, { key: MASTER_KEY }).end();
      await eventually(() => upstream.seen.length, "the test's request");
      request.destroy();
    }
    const began = performance.now();
    await world.restart();
    assert.ok(performance.now() - began < 10000, "the drain waited for a test's timeout");
    await ok(world, "DELETE", "projects/silent");
  },

  async "an HTTP call's receipt is shown, explained, replayed and reviewed"(world) {
    const { id } = await send(world, "POST", "/api/file/items/1");
    const cli = async (...args) =>
      (await run(`${world.build}/tollgate`, [...args, "--url", world.base], { TOLLGATE_MASTER_KEY: MASTER_KEY }))
        .stdout;
    await eventually(async () => /file\/write/.test(await cli("receipts")), "the receipt");
    assert.match(await cli("explain", "--receipt", id), /asked for file\/write\n[^]*tool or HTTP call/);
    const { repriced, differences } = await ok(world, "POST", "what-if", {});
    assert.deepEqual([repriced.receipts > 0, differences], [true, []]);
    assert.deepEqual((await ok(world, "GET", "recommendations")).data, []);
  },

  async "a URL that a reload forbids is not reached, and the project can still be changed"(world) {
    await world.reload({ private_networks: {} });
    const {
      upstreams: [{ error }],
    } = await ok(world, "POST", "projects/api/test");
    assert.match(error, /private_networks\.allow/);
    await ok(world, "PATCH", "projects/api", http({ upstreams: [world.a.url], methods: ["GET"] }));
    assert.deepEqual(world.a.seen, []);
  },
};

const settingsOf = ({ a, b, dead }) => ({
  private_networks: { allow: ["127.0.0.1"] },
  projects: [
    { id: "texts" },
    {
      id: "file",
      kind: "http",
      routes: [
        {
          name: "read",
          path: "/v1/**",
          upstreams: [`${a.url}/base`, b.url, dead],
          headers: { "X-Key": "hidden-file" },
        },
        { name: "write", path: "/items/*", methods: ["POST"], upstreams: [a.url] },
      ],
    },
  ],
});

const servedSuite = projectSuite("admin projects, served", settingsOf, served);

async function openServed(build) {
  const world = await servedSuite.open(build);
  return Object.assign(world, { build, base: `http://127.0.0.1:${world.port}` });
}

export const suites = [
  { name: "admin projects", open: (build) => openToRestart(build, { extra: ALLOW }), tests },
  { ...servedSuite, open: openServed },
];
