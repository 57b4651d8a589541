// A gateway at which every kind of call can be made, and a walk through them all.
import { send } from "./client.mjs";
import { startIssuer } from "./issuers.mjs";
import { Client } from "./mcp_client.mjs";
import { MODERN, startMcpServer, tool } from "./mcp_server.mjs";
import { MODEL_ROUTES, answerModelRoute } from "./model_routes.mjs";
import { connect, socketSettings } from "./sockets.mjs";

export const CALL_USD = 0.1; // of a chat with "gpt"
export const OTHER = { "x-user": "mallory", "x-litellm-customer-id": "mallory", "x-litellm-end-user-id": "mallory" };
const KINDS = { gpt: "openai", claude: "anthropic", gemini: "gemini", ranker: "cohere" };

export async function settingsOf(world) {
  const [server, issuer] = await Promise.all([startMcpServer({ tools: [tool("t")] }), startIssuer()]);
  const { providers, models } = await socketSettings(world);
  world.closers.push(server, (world.issuer = issuer));
  world.a.handle = async (asked, response) => {
    const json = answerModelRoute(`${Buffer.concat(await asked.toArray())}`, asked, response);
    if (json) response.setHeader("content-type", "application/json").end(JSON.stringify(json));
  };
  const [credentials, price] = [[{ api_key: "upstream" }], { input: 0, output: 1000 }];
  return {
    http: { litellm_user_headers: true },
    providers: [
      ...providers,
      ...Object.entries(KINDS).map(([name, kind]) => ({ name, kind, base_url: `${world.a.url}/v1`, credentials })),
    ],
    models: [...models, ...Object.keys(KINDS).map((id) => ({ id, provider: id, upstream_model: "m", price }))],
    workspaces: [{ id: "default", users: { header: "x-user", from_body: true } }, { id: "plain" }],
    teams: [{ id: "staff" }, { id: "thrifty", users: { budget: { daily_usd: 2 * CALL_USD }, limits: { rpm: 50 } } }],
    identity: { issuers: [{ issuer: issuer.url, audience: "tollgate", keys: [{ team: "staff", personal_keys: 1 }] }] },
    projects: ["default", "plain"].flatMap((workspace) => [
      { id: `tools-${workspace}`, workspace, kind: "mcp", servers: [{ name: "s", prefix: "", url: server.url }] },
      { id: `web-${workspace}`, workspace, kind: "http", routes: [{ name: "all", upstreams: [world.b.url] }] },
      { id: `app-${workspace}`, workspace, endpoints: [{ slug: "e", model: "gpt" }] },
    ]),
  };
}

function namingOther(path, body, type) {
  if (!type.includes("json")) return `--b\r\nContent-Disposition: form-data; name="user"\r\n\r\nmallory\r\n${body}`;
  if (/gemini/.test(path + body)) return body;
  const name = path.includes("messages") ? { metadata: { user_id: "mallory" } } : { user: "mallory" };
  return JSON.stringify({ ...JSON.parse(body), ...name });
}

async function turnAt(world, key, more, path, event) {
  const socket = await connect(world, path, { key, headers: { ...OTHER, ...more } });
  if (socket.error) return false;
  socket.say({ type: "response.create", ...event });
  let type;
  while (!/^(error|response\.(done|completed))$/.test(type)) ({ type } = await socket.next());
  socket.close();
  return type !== "error";
}

// Makes each kind of call in somebody else's name, with the headers `more`. Resolves with whether each was served.
export async function walk(world, key, workspace, more = {}) {
  const served = [];
  const ofProjects = ["web", "app"].map((id) => [`/api/${id}-${workspace}/e`, '{"input":"Hi"}', "application/json"]);
  for (const [path, body, type] of [...MODEL_ROUTES.map((row) => row.with(1, namingOther(...row))), ...ofProjects]) {
    const { status } = await send(world, "POST", path, {
      key,
      body,
      headers: { ...OTHER, ...more, "content-type": type },
    });
    served.push([path, status === 200]);
  }
  const headers = { authorization: `Bearer ${key}`, ...OTHER, ...more };
  const { result } = await new Client(world.base, `tools-${workspace}`, MODERN, { headers }).call("t");
  return [
    ...served,
    ["mcp", !!result && !result.isError],
    ["socket", await turnAt(world, key, more, "/v1/responses", { model: "m", input: "Hi", user: "mallory" })],
    ["realtime", await turnAt(world, key, more, "/v1/realtime?model=voice")],
  ];
}

export const those = (calls, wanted) => calls.filter(([, served]) => served === wanted).map(([name]) => name);
