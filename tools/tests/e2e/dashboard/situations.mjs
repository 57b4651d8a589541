// Gateways in a special state. Most tests start their own.
import assert from "node:assert/strict";
import { openCluster } from "../support/cluster_world.mjs";
import { KEY, MASTER_KEY, chat, freePort, openWorld, post, run, startGateway } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";
import { admin } from "./browser.mjs";
import { emptyFolder, within } from "./editing.mjs";

async function adminListener({ build }) {
  const address = `127.0.0.1:${await freePort()}`;
  const world = await openWorld(build, {
    admin: `  address: ${address}\n`,
    keepaliveMs: 60000,
    extra: "routing: { breaker: { consecutive_failures: 1, open_ms: 600000 } }\n",
  });
  return { ...world, clients: world, base: `http://${address}` };
}

async function twoNodes({ build }) {
  const cluster = await openCluster(build, { extra: "workspaces: [{ id: default, budget: { daily_usd: 5 } }]\n" });
  return Object.assign(cluster, { base: cluster.nodes[0].base });
}

async function sharingNodes({ build }) {
  const cluster = await openCluster(build, {
    cluster: { shared_config: true },
    nodes: [{ env: { ONLY_AT_N1: "5000" } }, {}],
  });
  return Object.assign(cluster, { base: cluster.nodes[0].base });
}

async function threeVoters({ build }) {
  const cluster = await openCluster(build, { nodes: 3, voters: true });
  return Object.assign(cluster, { base: cluster.nodes[0].base });
}

const onePlace = ({ build }) =>
  openScripted(
    build,
    `providers: [{ name: gpu, kind: openai_compatible, base_url: ORIGIN/v1, max_concurrency: 1 }]
models: [{ id: m, provider: gpu, upstream_model: m }]
keys: [{ name: app, secret: ${KEY} }]
`,
  );

const pausing = ({ build }) =>
  openScripted(
    build,
    `providers: [{ name: gpu, kind: openai_compatible, base_url: ORIGIN/v1 }]
models: [{ id: m, provider: gpu, upstream_model: m }, { id: rated, provider: gpu, upstream_model: m, quality: 0.5 }]
keys: [{ name: app, secret: ${KEY} }]
private_networks: { allow: [127.0.0.1] }
`,
    { routing: "retries: { budget_percent: 100, pause_ms: 100 }" },
  );

export const situations = {
  "a receipt's attempts and pauses add up to its latency, an unknown quality is a dash, and a team's admin tests their webhook":
    within(pausing, async (tab, world) => {
      await world.answer(() => world.calls.length < 3 && [500, {}]);
      const id = (await world.ask("/v1/chat/completions", chat("m"))).headers["x-request-id"],
        { execution } = await admin(world, "GET", `receipts/${id}`);
      await tab.open(`receipts?id=${id}`);
      const rows = (await tab.table("Attempts")).filter((row) => !row.Provider.startsWith("Before"));
      assert.deepEqual(
        rows.map((row) => row.Result || row.Provider),
        ["500", "Pause", "500", "Pause", "200"],
      );
      const tookMs = (await tab.table("Attempts")).reduce(
        (sum, { Took }) => sum + parseFloat(Took) * (Took.endsWith(" s") ? 1000 : 1),
        0,
      );
      assert.ok(Math.abs(tookMs - execution.latency_ms) <= 0.005 * tookMs, `${tookMs} for ${execution.latency_ms}`); // each has three digits
      await tab.inspect("receipt-pauses");
      await tab.open("models", null);
      assert.deepEqual(
        (await tab.table("Models")).map((row) => row.Quality),
        ["–", "0.5"],
      );

      for (const team of ["red", "blue"]) await admin(world, "POST", "teams", { id: team });
      await tab.click("Sign out", tab.page);
      await tab.open(
        "alerts",
        (await admin(world, "POST", "tokens", { name: "lead", role: "admin", teams: ["red"] })).secret,
      );
      assert.deepEqual(
        [await tab.top.locator("h2").allTextContents(), (await tab.table("Teams' alerts")).map((row) => row.Team)],
        [["Teams", "Sent"], ["red"]],
      );
      await tab.click("Edit");
      await tab.submit({ Webhook: `${world.origin}/hook` }, "Save");
      await world.answer(() => world.calls.length === 1 && [404, {}]);
      await tab.click("Test");
      await tab.sees("The webhook answered 404.");
      await tab.click("Close");
      await tab.click("Test");
      assert.deepEqual(
        world.calls.map(({ path, body }) => [path, body.type]),
        Array(2).fill(["/hook", "test"]),
      );
      await tab.comesTo(
        async () => (await tab.table("Sent alerts")).map((row) => [row.To, row.Result]),
        [
          ["Team red", "delivered"],
          ["Team red", "failed"],
        ],
      );
      await tab.click("Edit");
      await tab.submit({ "Webhook's format": ["A card, for Microsoft Teams"] }, "Save");
      await tab.click("Test");
      await tab.comesTo(() => world.calls.slice(2).map(({ path, body }) => [path, body.type]), [["/hook", "message"]]);
    }),

  "a key is set to wait for room, and the live page and its receipt show that it does": within(
    onePlace,
    async (tab, world) => {
      const { id, secret } = await admin(world, "POST", "keys", { name: "nightly" });
      await tab.open("keys");
      await tab.click("Edit", tab.row("nightly"));
      await tab.submit({ "Queue weight": "4", "Max time in the queue (ms)": "600000" }, "Save");
      assert.equal((await admin(world, "GET", `keys/${id}`)).routing.max_wait_ms, 600000);

      const { promise: held, resolve: release } = Promise.withResolvers();
      await world.answer(() => held);
      const first = world.ask("/v1/chat/completions", chat("m"));
      await tab.comesTo(() => world.calls.length, 1);
      const answers = [1, 2].map(() => world.ask("/v1/chat/completions", chat("m"), { key: secret }));
      await tab.go("Live");
      await tab.click("Watch");
      await tab.comesTo(
        async () => (await tab.table("Keys in the queue")).map((row) => [row.Key, row.Weight, row.Waiting]),
        [["nightly", "4", "2"]],
      );
      await tab.inspect("live-waiting");
      release();
      const [{ headers }] = await Promise.all([...answers, first]);
      await tab.sees("No call is under way.");
      await tab.open(`receipts?id=${headers["x-request-id"]}`, null);
      assert.match(await tab.fact("Time in the queue"), /^[\d.]+ (ms|s|min)/);
    },
  ),

  "the first run: a provider's key is tested and saved, and the first curl works": within(
    emptyFolder,
    async (tab, { mock }) => {
      await tab.open("");
      assert.equal(await tab.title(), "Setup");
      await tab.submit(
        { Provider: ["openai"], "API key": "sk-first", "Base URL": `${mock.base}/nothing/here` },
        "Test",
      );
      await tab.page.getByRole("alert").waitFor();
      await tab.submit({ "Base URL": `${mock.base}/v1` }, "Test");
      await tab.sees("The key works");
      await tab.inspect("setup");
      await tab.click("Save and create a virtual key");
      assert.match(JSON.parse((await run("sh", ["-c", await tab.code()])).stdout).model, /^openai\//);
      assert.equal(await tab.page.locator("nav").getByText("Setup").count(), 0);
    },
  ),

  "on admin.address: a breaker is reset, and the playground's curl names the clients' port": within(
    adminListener,
    async (tab, { clients }) => {
      await (await post(clients, "/v1/chat/completions", chat("mock-status-500"))).text();
      await tab.open("");
      assert.match(
        await tab.card("Failing providers").locator("li").textContent(),
        /1 of 1 request failed1 deployment out of use$/,
      );
      await tab.open("providers?q=mock-status-500", null);
      const state = async () => (await tab.table("Deployments"))[0].State;
      await tab.comesTo(state, "breaker open");
      await tab.click("Reset");
      await tab.comesTo(state, "in use");
      await tab.go("Playground");
      await tab.fill({ Model: ["test/mock"] }, tab.card("First"));
      await tab.submit({ Prompt: "Hello" }, "Show as curl");
      assert.match((await run("sh", ["-c", await tab.code()], { TOLLGATE_KEY: KEY })).stdout, /data: \[DONE\]/);
    },
  ),

  "a shared configuration: a change reaches all nodes, and an alarm says when it has ended": within(
    sharingNodes,
    async (tab, { nodes: [n1] }) => {
      async function setTimeoutTo(value) {
        const { version } = (await n1.admin("GET", "/admin/config")).json;
        assert.equal(
          (
            await n1.admin("PATCH", "/admin/config", {
              version,
              changes: [{ op: "set", path: ["drain_timeout_ms"], value }],
            })
          ).status,
          200,
        );
      }
      await setTimeoutTo("${ONLY_AT_N1}");
      await n1.admin("POST", "/admin/teams", { id: "stored" });
      await n1.gateway.reload(`${n1.text()}refusal_note: edited\n`);
      await tab.open("configuration");
      await tab.sees("A change here reaches all of them");
      await tab.sees("The file of n1 has an edit that is not in force");
      assert.match(await tab.fact("The cluster"), /drain_timeout_ms.*providers/);
      assert.equal(await tab.fact("The store"), "teams");
      await tab.inspect("configuration-shared");
      await n1.gateway.reload(n1.text());
      await tab.go("Cluster");
      await tab.sees("ONLY_AT_N1 is not set");
      await setTimeoutTo(4000);
      await tab.sees("This alarm has ended: config not applied, node n2. A node could not apply");
      await tab.inspect("cluster-ended-alarm");
    },
  ),

  "a cluster: members, a node that did not answer, and a revocation that it did not confirm": within(
    twoNodes,
    async (tab, { nodes }) => {
      await tab.open("cluster");
      await tab.comesTo(() => tab.fact("Alive"), "2 of 2");
      await (await post(nodes[0], "/v1/chat/completions", chat("mock"))).text();
      await tab.comesTo(async () => (await tab.table("Budget leases"))[0]["Owner node"], "n1");
      await tab.inspect("cluster");
      await (await post(nodes[1], "/v1/chat/completions", chat("mock"))).text();
      await tab.go("Live");
      await tab.comesTo(() => tab.fact("Requests"), "2");
      await tab.sees("of the nodes n1, n2.");
      await tab.inspect("live-cluster");
      await tab.page.getByLabel("Node", { exact: true }).selectOption("n2");
      await tab.comesTo(() => tab.fact("Requests"), "1");
      for (const title of ["Configuration", "Cache", "Providers", "Recommendations"]) {
        await tab.go(title);
        await tab.sees("the node n1 alone.");
      }
      await tab.sees("budgets and servers are not judged");
      await tab.go("Cluster");
      await nodes[1].kill();
      await tab.row("dead").waitFor();
      for (const name of ["budgets", "balances"]) {
        await tab.open(name, null);
        await tab.sees("their latest spend may be missing: n2.");
      }
      await tab.go("Keys");
      await tab.choose("Revoke", tab.row("narrow"));
      await tab.click("Revoke");
      await tab.sees("Revoked narrow, but these nodes have not confirmed it: n2.");
      await tab.inspect("cluster-incomplete");
      await tab.go("Overview");
      await tab.sees("includes the last totals that came from n2.");
      assert.equal(
        await tab.fact("Requests this month"),
        String((await admin(nodes[0], "GET", "spend")).total.requests),
      );
      await tab.inspect("overview-node-down");
      for (const title of ["Overview", "Requests", "Latency", "Cost", "Audit"]) {
        await tab.go(title);
        await tab.sees("These nodes did not answer: n2.");
      }
      await tab.exportCsv();
      await tab.sees("audit.csv lacks the rows of these nodes, which did not answer: n2.");
      await tab.click("Sign out", tab.page);
      await tab.signIn(MASTER_KEY);
      assert.equal(await tab.page.getByText("Revoked narrow").count(), 0);
    },
  ),

  "a cluster: its voters, a node that stopped, and a lost majority": within(threeVoters, async (tab, { nodes }) => {
    await tab.open("cluster");
    await tab.comesTo(() => tab.fact("Takeover"), "on");
    assert.equal((await tab.table("Voters")).length, 3);
    await nodes[1].stop();
    await tab.row("stopped").waitFor();
    await nodes[2].kill();
    await tab.comesTo(() => tab.fact("Takeover"), "no majority");
    await tab.sees("Alarm: majority lost. This node reaches no majority");
    await tab.inspect("cluster-without-majority");
    await nodes[1].start();
  }),

  async "the live page says when its stream breaks, and resumes after a restart"(tab, world) {
    tab.expectFailure("/admin/live");
    await tab.open("live");
    assert.equal((await world.gateway.stop()).code, 0);
    await tab.sees("The stream broke");
    const before = Number(await tab.fact("Requests"));
    world.gateway = await startGateway(world.build, world);
    await tab.sees(/^connected$/);
    await (await post(world, "/v1/chat/completions", chat("north/small"))).text();
    await tab.comesTo(() => tab.fact("Requests"), String(before + 1));
  },
};
