// Writes projects of HTTP routes and of MCP servers.
import { META, MODERN } from "../../support/mcp_server.mjs";
import { admin, send } from "./requests.mjs";

const MCP_META = { [`${META}protocolVersion`]: MODERN, [`${META}clientCapabilities`]: {} };
export const toolCall = (project, key) => ({
  target: `/mcp/${project}`,
  key,
  only: ["body.result.content"],
  headers: {
    accept: "application/json, text/event-stream",
    "mcp-protocol-version": MODERN,
    "mcp-method": "tools/call",
    "mcp-name": "wiki_find",
  },
  body: { jsonrpc: "2.0", id: 1, method: "tools/call", params: { name: "wiki_find", arguments: {}, _meta: MCP_META } },
});

// The peers refuse a call that lacks its project's encrypted header.
export async function writeProjects(world) {
  const paid = (secret) => ({ headers: { "X-Api-Key": secret }, price: { per_call_usd: 0.001 } });
  await admin(world, "PUT", "projects/search", {
    kind: "http",
    routes: [{ name: "query", upstreams: [`${world.peers.url}/api`], ...paid("http-secret") }],
  });
  await admin(world, "PUT", "projects/tools", {
    kind: "mcp",
    servers: [{ name: "wiki", url: `${world.peers.url}/mcp`, ...paid("mcp-secret") }],
  });
  const calls = [{ target: "/api/search/find", key: "demo-key" }, toolCall("tools", "demo-key")];
  for (const request of calls) await send(world, request);
  return calls;
}

// From release 0.7.0 on: an endpoint whose rule takes a share of a team's callers, and a server with `callback`.
export async function writeShares(world) {
  const rules = [{ when: { percent: 100, team: "legal" }, use: { model: "listed" } }];
  await admin(world, "PUT", "projects/trial", {
    workspace: "firm",
    endpoints: [{ slug: "try", model: "test/mock", rules, budget: { monthly_usd: 5, reserve_output_tokens: 1024 } }],
  });
  await admin(world, "PUT", "projects/called-back", {
    kind: "mcp",
    servers: [
      { name: "wiki", url: `${world.peers.url}/accounts`, identity: { source: "user_oauth", callback: "own" } },
    ],
  });
  return [
    { target: "/admin/projects/trial" },
    { target: "/admin/projects/called-back", only: ["body.servers.0.identity.source"] },
  ];
}
