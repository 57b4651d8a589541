// MCP projects, with clients and servers of both revisions.
import assert from "node:assert/strict";
import { globalAgent } from "node:http";
import { Client, secretOf } from "../../../tools/tests/e2e/support/mcp_client.mjs";
import { LEGACY, MODERN, startMcpServer, tool } from "../../../tools/tests/e2e/support/mcp_server.mjs";
import { whole } from "../../../tools/tests/e2e/support/scripted.mjs";
import { randomOf } from "../measure.mjs";
import { row, stage, stageWith } from "../stage.mjs";
import { prose, times, toolOf, words } from "../texts.mjs";

const LISTED_SERVERS = 20;

async function addProject(settings, world, id, optionsOfServers) {
  const started = await Promise.all(optionsOfServers.map((options) => startMcpServer(options)));
  world.closers.push(...started);
  const servers = started.map(({ url }, n) => ({ name: `s${n}`, url, price: { per_call_usd: 0.001 } }));
  settings.projects.push({ id, kind: "mcp", servers });
}

// The client finds a key's secret by its name.
function addKeys({ keys }) {
  for (const key of keys.filter(({ name }) => ["plain", "screened"].includes(name))) key.secret = secretOf(key.name);
}

// Each revision has a project, whose tool gives world.result. Legacy servers answer in a stream.
const projects = stageWith(async (settings, world) => {
  const tools = [tool("read", () => world.result)];
  addKeys(settings);
  for (const revision of [MODERN, LEGACY])
    await addProject(settings, world, `p${revision}`, [{ revision, tools, streams: revision === LEGACY }]);
});

const connect = (world, revision, key) =>
  new Client(world.base, `p${revision}`, revision, { key, agent: globalAgent }).connect();

// The floor gets `body` and `answer`.
function calling(name, size, revision, make, key = "plain") {
  async function input(drawn, random, world) {
    const [values, result] = make(drawn, random);
    world.result = result;
    return { client: await connect(world, revision, key), values, body: JSON.stringify(values), answer: whole(result) };
  }
  const run = async (world, { client, values }) =>
    assert.ok((await client.call("s0_read", values)).result.content.length);
  return row(name, size, "bytes", input, { scene: projects, run });
}

const resultOf = (text) => ({ content: [{ type: "text", text }] });
const short = (bytes, random) => [{ query: prose(random, bytes) }, resultOf(words(random, 20))];
const large = (bytes, random) => [{}, resultOf(prose(random, bytes))];

function listing({ build, size, seed }) {
  const random = randomOf(seed);
  const toolsOf = () =>
    times(Math.ceil(size / LISTED_SERVERS), (n) => {
      const { name, description, parameters } = toolOf(n, random);
      return tool(name, undefined, { description, inputSchema: parameters });
    });
  return stage({ build }, (settings, world) => {
    world.servers = times(LISTED_SERVERS, () => ({ revision: LEGACY, tools: toolsOf() }));
    addKeys(settings);
    return addProject(settings, world, `p${LEGACY}`, world.servers);
  });
}

async function listed(count, random, world) {
  return { client: await connect(world, LEGACY, "plain"), count, body: "{}", answer: whole(world.servers) };
}

export const rows = [
  calling("mcp-call", 200, MODERN, short),
  calling("mcp-call-legacy", 200, LEGACY, short),
  calling("mcp-arguments", 50000, LEGACY, short),
  calling("mcp-result", 500000, MODERN, large),
  calling("mcp-result-legacy", 500000, LEGACY, large),
  calling("mcp-result-screened", 500000, MODERN, large, "screened"),
  row("mcp-tools-list", 100, "tools", listed, {
    scene: listing,
    run: async (world, { client, count }) => assert.ok((await client.list()).length >= count),
  }),
];
