// The pages of MCP and HTTP projects, against servers of the test's own.
import assert from "node:assert/strict";
import { KEY, freePort } from "../support/harness.mjs";
import { startUpstream } from "../support/http_project.mjs";
import { LEGACY, startMcpServer, tool } from "../support/mcp_server.mjs";
import { admin, nusd } from "./browser.mjs";

const MARKUP = "<img src=x onerror=alert(1)>";
const PLACE = { type: "object", required: ["city"], properties: { city: { type: "string", "x-mcp-header": "City" } } };

const closing = (test) => async (tab, world) => {
  const servers = [];
  await test(tab, world, (server) => (servers.push(server), server)).finally(() =>
    servers.forEach((server) => server.close()),
  );
};

async function openReceipt(tab) {
  await tab.top.getByRole("link", { name: "Open" }).click();
  await tab.idle();
}

export const projects = {
  "an MCP project is made, tested and called, and its receipt names the tool": closing(async (tab, world, own) => {
    const weather = tool("weather", ({ city }) => `Rain in ${city}`, { inputSchema: PLACE, description: MARKUP });
    const wiki = own(await startMcpServer({ tools: [tool("search"), weather] }));
    const old = own(await startMcpServer({ revision: LEGACY, tools: [tool("ping")] }));
    await tab.open("mcp");
    await tab.click("New project");
    await tab.submit({ Name: "tools" }, "Create");
    for (const values of [
      { Name: "wiki", URL: wiki.url, Headers: "Authorization: Bearer hidden-token", "USD a call": "0.001" },
      { Name: "old", URL: old.url, "Prefix of its tools": '""' },
      { Name: "gone", URL: `http://127.0.0.1:${await freePort()}/mcp` },
    ]) {
      await tab.click("New server");
      await tab.submit(values, "Create");
    }
    await tab.click("Move up", tab.row("old"));
    assert.deepEqual(
      (await tab.table("Servers of tools")).map((row) => row.Tools.replace(/^(–|\d tools?)/, "")),
      ["*", "wiki_*", "gone_*"],
    );

    await tab.click("Test");
    const states = await tab.table("State of the servers");
    assert.deepEqual(
      states.map((row) => [row.State, row.Revision, row.Tools]),
      [
        ["up", LEGACY, "1"],
        ["up", "2026-07-28", "2"],
        ["down", "–", "–"],
      ],
    );
    assert.match(states[2].Server, /^gone\w/);
    await tab.fill({ Tool: ["wiki_weather"] });
    await tab.sees(MARKUP);
    assert.deepEqual(JSON.parse(await tab.field("Arguments").inputValue()), { city: "" });
    await tab.submit({ "Virtual key": KEY, Arguments: '{"city":"Tromsø"}' }, "Send");
    assert.match(await tab.code(), /Rain in Tromsø/);
    assert.equal(wiki.requests.at(-1).headers.authorization, "Bearer hidden-token");
    await tab.inspect("mcp-test");
    await openReceipt(tab);
    assert.deepEqual(
      [await tab.fact("Tool"), await tab.fact("Served by"), nusd(await tab.fact("Cost"))],
      ["tools/wiki_weather", "tools/wiki", nusd("0.001")],
    );
    await tab.inspect("mcp-receipt");
    await tab.click("Close");

    await tab.go("MCP servers");
    const servers = await tab.table("Servers of tools");
    assert.deepEqual(
      servers.map((row) => [
        row.State.match(/^(up|down)/)?.[0],
        row.Tools,
        row["Calls in 24 h"],
        row.Failed,
        nusd(row.Spend),
      ]),
      [
        ["up", "1 tool*", "0", "0", 0n],
        ["up", "2 toolswiki_*", "1", "0", nusd("0.001")],
        ["down", "–gone_*", "0", "0", 0n],
      ],
    );
    assert.match(servers[2].State, /^down\w/);
    await tab.inspect("mcp");
    await tab.click("2 tools");
    assert.deepEqual(
      (await tab.table("Tools")).map((row) => [row.Tool.replace(MARKUP, "").slice(0, 11), row["Calls in 24 h"]]),
      [
        ["wiki_search", "0"],
        ["wiki_weathe", "1"],
      ],
    );
    await tab.sees(MARKUP);
    await tab.inspect("mcp-tools");
    await tab.click("Close");

    await tab.click("Connect a client");
    assert.deepEqual(JSON.parse(await tab.code()).mcpServers.tools, {
      type: "http",
      url: `${world.base}/mcp/tools`,
      headers: { Authorization: "Bearer ${TOLLGATE_KEY}" },
    });
    await tab.inspect("mcp-client");
  }),

  "a server's form sets how callers reach it, keeps its secret, and takes that back": closing(
    async (tab, world, own) => {
      const wiki = own(await startMcpServer({ tools: [tool("search")] }));
      await admin(world, "POST", "projects", { id: "people", kind: "mcp", servers: [{ name: "jira", url: wiki.url }] });
      const saved = async (values) => {
        await tab.click("Edit", tab.card("people"));
        await tab.top.getByText("Callers", { exact: true }).click();
        await tab.submit(values, "Save");
        const [{ caller_header, forward_headers, identity }] = (await admin(world, "GET", "projects/people")).servers;
        return [caller_header, forward_headers, identity?.source, identity?.client_secret];
      };
      await tab.open("mcp");
      assert.deepEqual(
        await saved({
          Accounts: ["user_oauth"],
          "Client ID": "gateway",
          "Client secret": "hidden-secret",
          "Header that names the caller": "X-Who",
        }),
        ["X-Who", [], "user_oauth", "…"],
      );
      assert.deepEqual(await saved({ "Client's headers to pass on": "X-Tenant" }), [
        "X-Who",
        ["X-Tenant"],
        "user_oauth",
        "…",
      ]);
      assert.deepEqual(await saved({ Accounts: [""], "Header that names the caller": "" }), [
        null,
        ["X-Tenant"],
        undefined,
        undefined,
      ]);
      await admin(world, "DELETE", "projects/people");
    },
  ),

  "an owner allows a server's private address from its form": async (tab, world) => {
    await admin(world, "POST", "projects", { id: "inside", kind: "mcp" });
    await tab.open("mcp");
    await tab.click("New server", tab.card("inside"));
    tab.expectFailure("400.*/inside");
    const url = `http://127.0.0.2:${await freePort()}/mcp`;
    await tab.submit({ Name: "wiki", URL: url }, "Create");
    await tab.sees("the address is private");
    await tab.inspect("mcp-private");
    await tab.click("Allow the address");
    assert.equal(await tab.field("Address or range").inputValue(), "127.0.0.2");
    await tab.inspect("mcp-allow");
    await tab.click("Allow");
    await tab.click("Create");
    assert.equal((await admin(world, "GET", "projects/inside")).servers[0].url, url);
    const { document } = await admin(world, "GET", "config");
    assert.deepEqual(document.private_networks, { allow: ["127.0.0.1", "127.0.0.2"] });
    await admin(world, "DELETE", "projects/inside");
  },

  "a route keeps its secret through an edit, asks for it at a new URL, and is tried": closing(
    async (tab, world, own) => {
      const [upstream, other] = [own(await startUpstream()), own(await startUpstream())];
      await admin(world, "POST", "projects", { id: "search", kind: "http" });
      await tab.open("http");
      await tab.click("New route");
      await tab.submit(
        {
          Name: "query",
          Path: "/v1/**",
          DELETE: false,
          Upstreams: upstream.url,
          Headers: "X-Key",
          "USD a call": "0.005",
        },
        "Create",
      );
      await tab.sees("Headers: expected NAME: VALUE");
      await tab.submit({ Headers: "X-Key: hidden:key", "USD a month": "100" }, "Create");
      const [made] = (await admin(world, "GET", "projects/search")).routes;
      await tab.click("Edit");
      assert.equal(await tab.field("Headers").inputValue(), "X-Key: …");
      tab.expectFailure("400.*/search");
      await tab.submit({ Upstreams: other.url }, "Save");
      await tab.sees("expected each value again");
      await tab.inspect("route");
      await tab.submit({ Upstreams: upstream.url, "Requests a minute": "60" }, "Save");
      assert.deepEqual((await admin(world, "GET", "projects/search")).routes, [
        { ...made, limits: { rpm: 60, rph: 0 } },
      ]);
      await tab.inspect("http");

      await tab.click("Test");
      assert.equal((await tab.table("State of the upstreams"))[0].Result, "200");
      await tab.submit({ "Virtual key": KEY, Path: "/../../admin/keys" }, "Send");
      await tab.sees("Path: expected one below /api/search/");
      await tab.submit({ Method: ["PUT"], Path: "/v1/find?q=toll", Body: JSON.stringify({ q: MARKUP }) }, "Send");
      assert.deepEqual(JSON.parse(await tab.code()), { q: MARKUP });
      const { method, url, headers } = upstream.seen.at(-1);
      assert.deepEqual([method, url, headers["x-key"], other.seen], ["PUT", "/v1/find?q=toll", "hidden:key", []]);
      await tab.sees("curl -X 'PUT'");
      await tab.inspect("route-test");
      await openReceipt(tab);
      assert.deepEqual([await tab.fact("Route"), (await tab.table("Attempts")).length], ["search/query", 1]);
      await tab.click("Close");

      await tab.go("Endpoints");
      assert.equal(await tab.card("search").count(), 0);
      await tab.go("HTTP APIs");
      await tab.click("Delete", tab.row("query"));
      await tab.click("Delete");
      await tab.sees("This project has no route yet.");
    },
  ),
};
