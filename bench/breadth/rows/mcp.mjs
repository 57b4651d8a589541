// MCP projects, with clients and servers of both revisions.
import assert from "node:assert/strict";
import { globalAgent } from "node:http";
import { Client, secretOf } from "../../../tools/tests/e2e/support/mcp_client.mjs";
import { LEGACY, MODERN, startMcpServer, tool } from "../../../tools/tests/e2e/support/mcp_server.mjs";
import { whole } from "../../../tools/tests/e2e/support/scripted.mjs";
import { row, stageWith } from "../stage.mjs";
import { prose, times, toolOf, words } from "../texts.mjs";

const LISTED_SERVERS = 20;

const sceneOf = (count, options) =>
  stageWith(async (settings, world) => {
    world.servers = await Promise.all(times(count, () => startMcpServer(options)));
    world.closers.push(...world.servers);
    const servers = world.servers.map(({ url }, n) => ({ name: `s${n}`, url, price: { per_call_usd: 0.001 } }));
    settings.projects.push({ id: "tools", kind: "mcp", servers });
    for (const { name, guardrails } of settings.keys.filter(({ name }) => ["plain", "screened"].includes(name)))
      settings.keys.push({ name: `mcp-${name}`, secret: secretOf(name), guardrails });
  });

// The servers get their tools once the size is known. A restart has the gateway list them again.
async function connect(world, revision, key, toolsOf) {
  for (const server of world.servers) server.tools = toolsOf();
  await world.restart();
  return new Client(world.base, "tools", revision, { key, agent: globalAgent }).connect();
}

// The floor gets `body` and `answer`.
function calling(name, size, revision, make, key = "plain") {
  async function input(drawn, random, world) {
    const [values, result] = make(drawn, random),
      client = await connect(world, revision, key, () => [tool("read", () => result)]);
    return { client, values, body: JSON.stringify(values), answer: whole(result) };
  }
  const run = async (world, { client, values }) =>
    assert.ok((await client.call("s0_read", values)).result.content.length);
  return row(name, size, "bytes", input, { scene: sceneOf(1, { revision, streams: revision === LEGACY }), run });
}

const resultOf = (text) => ({ content: [{ type: "text", text }] });
const short = (bytes, random) => [{ query: prose(random, bytes) }, resultOf(words(random, 20))];
const large = (bytes, random) => [{}, resultOf(prose(random, bytes))];

async function listed(count, random, world) {
  const toolsOf = () =>
    times(Math.ceil(count / LISTED_SERVERS), (n) => {
      const { name, description, parameters } = toolOf(n, random);
      return tool(name, undefined, { description, inputSchema: parameters });
    });
  const client = await connect(world, LEGACY, "plain", toolsOf);
  return { client, count, body: "{}", answer: whole(world.servers.map(({ tools }) => tools)) };
}

export const rows = [
  calling("mcp-call", 200, MODERN, short),
  calling("mcp-call-legacy", 200, LEGACY, short),
  calling("mcp-arguments", 50000, LEGACY, short),
  calling("mcp-result", 500000, MODERN, large),
  calling("mcp-result-legacy", 500000, LEGACY, large),
  calling("mcp-result-screened", 500000, MODERN, large, "screened"),
  row("mcp-tools-list", 100, "tools", listed, {
    scene: sceneOf(LISTED_SERVERS, { revision: LEGACY }),
    run: async (world, { client, count }) => assert.ok((await client.list()).length >= count),
  }),
];
