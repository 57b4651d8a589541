// What the comparison with the SDK does not show: causes, limits, guardrails, time, and the older transport with the SDK's own server.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js";
import { SSEServerTransport } from "@modelcontextprotocol/sdk/server/sse.js";
import { eventually } from "../support/harness.mjs";
import { openMcpGateway } from "../support/mcp_client.mjs";
import { startOddServer } from "../support/mcp_odd_server.mjs";
import { LEGACY, MODERN, startMcpServer, tool } from "../support/mcp_server.mjs";

const ECHO = [tool("echo", ({ text }) => text)];
const always = (status, headers) => ({ intercept: (_, response) => response.writeHead(status, headers).end() });
const said = (text) => ({ content: [{ type: "text", text }] });
const QUESTION = { message: "Who?", requestedSchema: { type: "object", properties: { name: { type: "string" } } } };

async function startOlderSdkServer() {
  const sessions = new Map(),
    listener = http.createServer(async (request, response) => {
      const known = sessions.get(new URL(request.url, "http://server").searchParams.get("sessionId"));
      if (known) return known.transport.handlePostMessage(request, response);
      if (request.method !== "GET") return response.writeHead(404).end();
      const transport = new SSEServerTransport("/messages", response),
        mcp = new McpServer({ name: "older", version: "1" });
      let count = 0;
      mcp.registerTool("count", {}, () => said(String(++count)));
      mcp.registerTool("large", {}, () => said("x".repeat(3e6)));
      mcp.registerTool("greet", {}, async () => said((await mcp.server.elicitInput(QUESTION)).content.name));
      sessions.set(transport.sessionId, { transport, mcp });
      response.on("close", () => sessions.delete(transport.sessionId));
      await mcp.connect(transport);
    });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  return {
    sessions,
    url: `http://127.0.0.1:${listener.address().port}/sse`,
    close: () => listener.close().closeAllConnections(),
  };
}

const CAUSES = {
  away: /redirects to another scheme, host or port/,
  moved: /redirects without 307 or 308/,
  circle: /redirects more than 5 times/,
  foreign: /`endpoint` is of another origin/,
  wrong: /status 404, so its url may be wrong/,
  blocked: /status 403, so a right is missing or a firewall/,
  locked: /status 401, so it wants credentials/,
  refusing: /status 401, so it does not take the gateway's credentials/,
  broken: /the handshake with status 503/,
};

const tests = {
  "a first list waits for a cold server, also one that speaks only 2026-07-28": async ({
    front,
    servers: { cold },
  }) => {
    const listed = (await front.connect("cold", MODERN)).list();
    await eventually(() => cold.received("initialize").length, "the end of the probe's time");
    await new Promise((resolve) => setTimeout(resolve, 2500));
    cold.wake();
    assert.deepEqual(await listed, ["echo"]);
  },

  "the tools are fetched at the start and at a reload, before anybody asks": async ({ front, servers: { plain } }) => {
    await eventually(() => plain.received("tools/list").length === 1, "the first list");
    await eventually(async () => (await front.metrics()).includes('server_up{server="plain/plain"} 1'), "its arrival");
    await front.reload();
    await eventually(() => plain.received("tools/list").length === 2, "the second list");
  },

  "a failure says its cause to the client and in the log, and no other origin is asked": async ({ front, servers }) => {
    for (const [name, cause] of Object.entries(CAUSES)) {
      assert.match(await (await front.connect(name, MODERN)).say("echo"), cause);
      assert.match(await eventually(() => front.logged(`${name}/${name}`)[0], `the warning of ${name}`), cause);
    }
    assert.deepEqual(servers.elsewhere.requests, []);
  },

  "a User-Agent of the operator's replaces the gateway's": async ({ front, servers }) => {
    await (await front.connect("named", MODERN)).list();
    assert.match(servers.plain.requests[0].headers["user-agent"], /^tollgate\//);
    assert.equal(servers.named.requests[0].headers["user-agent"], "company/1");
  },

  "an outage or a refused token does not cost a session its state": async ({ front, servers: { plain } }) => {
    const client = await front.connect("plain", LEGACY),
      session = () => plain.received("tools/call").at(-1).headers["mcp-session-id"];
    assert.equal(await client.say("echo", { text: "before" }), "before");
    const before = session();
    for (const status of [401, 500, 503]) {
      Object.assign(plain, always(status));
      assert.match(await client.say("echo"), new RegExp(`status ${status}`));
      plain.intercept = () => false;
      assert.deepEqual([await client.say("echo", { text: "after" }), session()], ["after", before]);
    }
    await eventually(
      () => front.logged("a request to an MCP server failed").some((line) => line.includes("status 503")),
      "the warning",
    );
  },

  "a tool that takes its session down with it does not run twice": async ({ front, servers: { plain } }) => {
    for (const [status, message] of [
      [500, "Session not found"],
      [200, "Internal error"],
      [408, "The handler timed out"],
    ]) {
      const client = await front.connect("plain", LEGACY),
        before = plain.received("tools/call").length;
      plain.intercept = ({ headers: { "mcp-session-id": id }, body }, response) => {
        if (body?.params?.arguments?.text === "fatal") plain.sessions.delete(id);
        return (
          id &&
          !plain.sessions.has(id) &&
          response
            .writeHead(status, { "content-type": "application/json" })
            .end(JSON.stringify({ jsonrpc: "2.0", id: body?.id, error: { code: -32603, message } }))
        );
      };
      assert.equal(await client.say("echo", { text: "fatal" }), `error: ${message}`);
      assert.equal(plain.received("tools/call").length, before + 1);
      assert.equal(await client.say("echo", { text: "anew" }), "anew");
    }
    plain.intercept = () => false;
  },

  "nor does one that has reported progress, whatever its error says": async ({ front, servers: { plain } }) => {
    const client = await front.connect("plain", LEGACY),
      before = plain.received("tools/call").length;
    const event = (message) => `data: ${JSON.stringify({ jsonrpc: "2.0", ...message })}\n\n`;
    plain.intercept = ({ headers: { "mcp-session-id": id }, body }, response) => {
      const progress =
        body?.method === "tools/call" && plain.sessions.delete(id)
          ? event({ method: "notifications/progress", params: { ...body.params._meta, progress: 1 } })
          : "";
      return (
        id &&
        !plain.sessions.has(id) &&
        response
          .writeHead(200, { "content-type": "text/event-stream" })
          .end(progress + event({ id: body?.id, error: { code: -32001, message: "Session expired" } }))
      );
    };
    const { error } = await client.call("echo", {}, { _meta: { progressToken: 1 } });
    plain.intercept = () => false;
    assert.deepEqual([plain.received("tools/call").length, error.message], [before + 1, "Session expired"]);
  },

  "progress starts timeout_ms anew, up to total_timeout_ms, also for a client that takes no stream": async ({
    front,
  }) => {
    const work = async (project, steps, headers) =>
      await (
        await front.connect(project, LEGACY)
      ).call("work", { steps, pause: 100 }, { _meta: { progressToken: 1 }, headers });
    const [streamed, whole, endless] = await Promise.all([
      work("patient", 35),
      work("patient", 35, { accept: "application/json" }),
      work("bounded", 80),
    ]);
    assert.deepEqual([streamed.result, whole.result], [said("worked"), said("worked")]);
    assert.match(endless.error.message, /total_timeout_ms/);
  },

  "guardrails read a text beside half an emoji and a huge number, in both directions": async ({
    front,
    servers: { guarded },
  }) => {
    const client = await front.connect("guarded", LEGACY, { key: "careful" });
    const { result } = await client.send(`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"tell",
      "arguments":{"text":"\\ud83d ada@example.org","id":123456789012345678901234567890e3}}}`);
    const { text, id } = guarded.received("tools/call")[0].body.params.arguments;
    assert.match(text, /^\ufffd [^@]+$/);
    assert.equal(id, Number("123456789012345678901234567890e3"));
    assert.match(result.content[0].text, /^\ufffd [^@]+$/);
  },

  "an entry that an SDK would refuse is mended, or hides only itself": async ({ front }) => {
    assert.deepEqual((await (await front.connect("sloppy", MODERN)).request("tools/list")).result.tools, [
      { name: "nulls", inputSchema: { type: "object", properties: { a: { default: null } } }, annotations: {} },
      { name: "untyped", description: "The tool untyped", inputSchema: { type: "object" } },
    ]);
  },

  "the older transport keeps each client's state on every shard, and passes questions": async ({
    front,
    servers: { older },
  }) => {
    const options = {
      capabilities: { elicitation: {} },
      answer: () => ({ action: "accept", content: { name: "Ada" } }),
    };
    const clients = await Promise.all([LEGACY, LEGACY].map((revision) => front.connect("older", revision, options)));
    for (const client of clients)
      assert.equal((await Array.fromAsync({ length: 8 }, () => client.say("count"))).join(), "1,2,3,4,5,6,7,8");
    for (const revision of [LEGACY, MODERN])
      assert.equal(await (await front.connect("older", revision, options)).say("greet"), "Ada");
    await Promise.any([...older.sessions.values()].map(({ mcp }) => mcp.server.ping()));
    const before = [...older.sessions.keys()];
    await clients[0].send(undefined, { method: "DELETE" });
    await eventually(() => before.some((id) => !older.sessions.has(id)), "the end of the session's stream");
  },

  "its buffers count in the workspace, and are given back between events": async ({ front, servers: { older } }) => {
    const client = await front.connect("older", LEGACY),
      { transport } = [...older.sessions.values()].at(-1);
    const held = async () => Number(/held_bytes{workspace="default"} (\d+)/.exec(await front.metrics())?.[1] ?? 0);
    transport.res.write(`data: ${"x".repeat(3e6)}`);
    await eventually(async () => (await held()) > 3e6, "the count of half an event");
    transport.res.write("\n\n");
    await eventually(async () => (await held()) < 1e6, "the release");
    assert.equal((await client.say("large")).length, 3e6);
  },

  "its announcements renew the list, and its streams end with its removal": async ({
    front,
    projects,
    servers: { older },
  }) => {
    const client = await front.connect("older", MODERN);
    for (const { mcp } of older.sessions.values()) mcp.registerTool("new", {}, () => said("new"));
    await eventually(async () => (await client.list()).includes("new"), "the new tool");
    await front.reload({ projects: { plain: projects.plain } });
    await eventually(() => !older.sessions.size, "the end of all streams");
  },
};

async function open(build) {
  const elsewhere = await startMcpServer(),
    awake = Promise.withResolvers();
  const kinds = {
    plain: { revision: LEGACY },
    named: {},
    away: always(307, { location: elsewhere.url }),
    moved: always(301, { location: "/new" }),
    circle: always(307, { location: "/mcp" }),
    wrong: always(404),
    blocked: always(403),
    locked: always(401),
    refusing: always(401),
    broken: always(503),
    cold: { wake: awake.resolve, intercept: () => awake.promise },
    guarded: { tools: [tool("tell", () => "\ud83d bob@example.org")] },
    sloppy: {
      tools: [
        tool("nulls", undefined, {
          description: null,
          inputSchema: { type: "object", required: null, properties: { a: { default: null } } },
          annotations: { title: null },
        }),
        tool("untyped", undefined, { inputSchema: {} }),
        tool("array", undefined, { inputSchema: { type: "array" } }),
        tool("numbered", undefined, { description: 7 }),
        tool("required", undefined, { inputSchema: { type: "object", required: true } }),
      ],
    },
  };
  const servers = {
    older: await startOlderSdkServer(),
    patient: await startOddServer(),
    bounded: await startOddServer(),
    foreign: Object.assign(await startOddServer({ older: "405" }), { endpoint: () => elsewhere.url }),
  };
  for (const [name, options] of Object.entries(kinds))
    servers[name] = await startMcpServer({ tools: ECHO, ...options });
  const fields = {
    named: { headers: { "user-agent": "company/1" } },
    refusing: { headers: { Authorization: "Bearer old" } },
    patient: { timeout_ms: 2500 },
    bounded: { timeout_ms: 2500, total_timeout_ms: 3000 },
  };
  const projects = Object.fromEntries(
    Object.entries(servers).map(([name, server]) => [name, [{ name, server, prefix: "", ...fields[name] }]]),
  );
  const guardrails = { pii_detection_enabled: true, pii_action: "redact", pii_responses: true };
  const front = await openMcpGateway(build, { projects, keys: { agent: {}, careful: { guardrails } } });
  return { front, projects, servers: { ...servers, elsewhere }, close: () => front.close().finally(elsewhere.close) };
}

export const suites = [{ name: "odd servers' causes and limits", open, tests }];
