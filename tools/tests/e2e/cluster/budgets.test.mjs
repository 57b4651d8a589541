// Budgets, balances and allowances over real nodes. Faults of the network and of time are in fuzz/cluster/budgets.c.
import assert from "node:assert/strict";
import fs from "node:fs";
import { metric } from "../support/admin.mjs";
import {
  FREE_TOKENS,
  TOKENS_A_USD,
  briefModel,
  call,
  rightsOf,
  served,
  tokensOf,
  useUp,
  withMoney,
} from "../support/cluster_money.mjs";
import { ringKey } from "../support/cluster_world.mjs";
import { AS_ADMIN, KEY, post, run, until } from "../support/harness.mjs";

const budget = (tokens) => `budget: { monthly_usd: ${tokens / TOKENS_A_USD} }`;
const key = (name, more) => `  - { name: ${name}, secret: ${name}-key${more ? `, ${more}` : ""} }\n`;
const APP = "app-key",
  HOSTED = { model: "till/hosted" };
const SLOW_CLIENT = ", head_timeout_ms: 120000"; // On a busy machine, fetch() leaves a crowd of new connections silent for long.
const deposit = (node, body) => node.admin("POST", "/admin/workspaces/default/deposits", body);
const read = async (node, what) => (await node.admin("GET", `/admin/workspaces/default/${what}`)).json;
const rehome = (node, body) => node.admin("POST", "/admin/cluster/rehome", body);
const retryHints = ({ headers, text }) => [
  headers.get("x-should-retry"),
  headers.get("retry-after"),
  JSON.parse(text).error.retry_after_seconds,
];
const seenDown = (node, id) =>
  until(
    async () => !(await node.status()).members.some((one) => one.id === id && ["alive", "suspect"].includes(one.state)),
    "the node is down",
  );

function setBudget(node, tokens) {
  node.options.extra = key("app", budget(tokens));
  return node.reload({});
}

const tests = {
  "five nodes and 320 connections race for 1 USD": ({ build }) =>
    withMoney(
      build,
      { nodes: 5, shards: 2, http: SLOW_CLIENT, extra: key("app", budget(TOKENS_A_USD)) },
      async ({ nodes }, provider) => {
        const waitingCount = async () =>
          (await Promise.all(nodes.map((node) => metric(node, "tollgate_queue_requests")))).reduce(
            (sum, count) => sum + count,
          );
        const race = (one) => Promise.all(Array.from({ length: 320 }, (_, i) => one(nodes[i % 5])));
        provider.part = 0.5;
        await race((node) => served(node, APP, 300));
        provider.holdFrom = 0;
        let endedCount = 0; // A wait ends after 45 s.
        const racing = race((node) => call(node, APP, 300).then(() => endedCount++));
        await until(() => provider.billedTokens + 300 * provider.held.length >= 99900, "the budget is reserved");
        await Promise.race([
          racing,
          until(
            async () => (await waitingCount()) + provider.held.length + endedCount >= 320,
            "each call waits or is held",
          ),
        ]);
        assert.equal(provider.billedTokens + 300 * provider.held.length, 99900, "by the provider's count");
        provider.release();
        await racing;
        provider.part = 1;
        for (const tokens of [1000, 100, 10]) await useUp(nodes, APP, tokens);
        assert.equal(provider.billedTokens, TOKENS_A_USD);
      },
    ),

  "every kind of budget is exact, and the home alone alerts": ({ build }) =>
    withMoney(
      build,
      {
        nodes: 3,
        shards: 2,
        extraModels: briefModel(100),
        extra: `${key("app", budget(1000))}${key("mate", "team: search")}${key("guest", "workspace: small")}
teams: [{ id: search, ${budget(1100)} }]
projects: [{ id: shop, endpoints: [{ slug: ask, model: till/brief, budget: { monthly_usd: 0.005, reserve_output_tokens: 100 } }] }]
workspaces:
  - { id: default, tag_budgets: [{ tag: "job=night", ${budget(1300)} }], users: { header: X-User, ${budget(1400)} } }
  - { id: small, ${budget(1200)}, alerts: { threshold_percent: 80, webhook_url: HOOK } }\n`,
      },
      async ({ nodes }, provider) => {
        assert.equal(await useUp(nodes.slice(1), "guest-key", 100), 1200);
        assert.equal(await useUp(nodes, APP, 100), 1000);
        assert.equal(await useUp(nodes, "mate-key", 100), 1100);
        assert.equal(await useUp(nodes, KEY, 100, { headers: { "x-gateway-tags": "job=night" } }), 1300);
        for (const user of ["ann", "bo"])
          assert.equal(await useUp(nodes, KEY, 100, { headers: { "x-user": user } }), 1400);
        const statuses = [];
        for (const node of [...nodes, ...nodes])
          statuses.push((await post(node, "/api/shop/ask", { input: "hello" })).status);
        assert.deepEqual(statuses, [200, 200, 200, 200, 200, 422]);
        await until(
          async () =>
            (await nodes[0].admin("GET", "/admin/budgets")).json.data.some(
              ({ id, spent_usd }) => id === "small" && spent_usd === 0.012,
            ),
          "a node without calls shows their spend",
        );
        await until(() => provider.hooks.length >= 2, "both alerts");
        assert.deepEqual(provider.hooks.map(({ type, node, scope_id }) => `${type} ${node} ${scope_id}`).sort(), [
          "budget.exceeded n1 small",
          "budget.threshold n1 small",
        ]);
        assert.match(
          await (await fetch(`${nodes[1].base}/metrics`, AS_ADMIN)).text(),
          /^tollgate_cluster_borrows_total [1-9]/m,
        );
      },
    ),

  "any node takes a payment once, and shows the whole ledger": ({ build }) =>
    withMoney(
      build,
      {
        nodes: 3,
        extra: `${key("auto", "workspace: auto")}workspaces:
  - { id: default }
  - { id: auto, auto_reload: { threshold_usd: 0.5, amount_usd: 1, webhook_url: HOOK } }\n`,
      },
      async ({ nodes }, provider) => {
        const free =
          (await useUp(nodes, KEY, 100, { model: "till/free" })) +
          (await useUp([nodes[1]], KEY, 100, { model: "till/free" }));
        assert.ok(free > FREE_TOKENS / 2 && free <= FREE_TOKENS, `${free}`);
        const paid = await Promise.all(nodes.map((node) => deposit(node, { amount_usd: 0.01, reference: "inv-1" })));
        assert.deepEqual(paid.map(({ json }) => `${json.id} ${json.repeated}`).sort(), [
          "txn_1 false",
          "txn_1 true",
          "txn_1 true",
        ]);
        await Promise.all([1, 2].map(() => deposit(nodes[2], { amount_usd: 0.005 })));
        assert.equal(await useUp(nodes, KEY, 100, HOSTED), 2000);

        await until(async () => (await call(nodes[2], "auto-key", 30000, HOSTED)).ok, "a refusal has the home reload");
        await until(async () => (await call(nodes[1], "auto-key", 30000, HOSTED)).ok, "another node has the reload");
        await until(() => provider.hooks.length >= 2, "the spend of both has it reload again");
        assert.deepEqual([provider.hooks.length, new Set(provider.hooks.map(({ id }) => id)).size], [2, 2]);

        for (const node of nodes) {
          await until(async () => {
            const { credited_usd, balance_usd, free_allowances } = await read(node, "balance");
            return credited_usd === 0.02 && balance_usd === 0 && free_allowances[0].used_tokens === free + free / 100; // and the prompts
          }, "the balance has all nodes' calls");
          const { data } = await read(node, "transactions");
          assert.deepEqual(
            data
              .filter(({ type }) => type === "deposit")
              .map(({ id }) => id)
              .sort(),
            ["txn_1", "txn_2", "txn_3"],
          );
          assert.equal(tokensOf(data.reduce((sum, line) => sum + line.amount_usd, 0)), 0);
        }
      },
    ),

  "a budget is set after spend, raised and lowered, node by node": ({ build }) =>
    withMoney(build, { extra: key("app") }, async (cluster) => {
      const [home, other] = cluster.nodes;
      for (const node of cluster.nodes) {
        await served(node, APP, 300);
        await node.admin("GET", "/admin/receipts"); // commits them
        await setBudget(node, 1000);
      }
      await until(async () => /has used 0\.006 of/.test((await call(home, APP, 2000)).text), "the home knows of both");
      assert.equal(await useUp([home], APP, 100), 400);
      await setBudget(other, 100000);
      await served(other, APP, 100);
      assert.equal((await call(home, APP, 100)).ok, false, "its own file binds a node");
      await setBudget(other, 1500);
      assert.equal(await useUp([other], APP, 100), 400);
    }),

  "what a node was paid and has spent alone counts in its cluster": ({ build }) =>
    withMoney(build, { nodes: 0, extra: key("app", budget(1000)), cluster: { home: null } }, async (cluster) => {
      const first = await (await cluster.add({ cluster: { enabled: false } })).start();
      await deposit(first, { amount_usd: 0.02, reference: "old" });
      await served(first, APP, 700, HOSTED);
      await first.stop();
      first.options.cluster.enabled = true;
      await first.start();
      const second = await (await cluster.add()).start();
      await cluster.joined();
      assert.equal(await useUp([second], APP, 100), 300);
      assert.equal((await deposit(second, { amount_usd: 0.02, reference: "old" })).json.repeated, true);
      await until(async () => (await read(second, "balance")).balance_usd === 0.013, "the old spend shows");
      assert.equal(await useUp([second], KEY, 100, HOSTED), 1300);
    }),

  "a first home waits for all seeds, which may name only each other": ({ build }) =>
    withMoney(
      build,
      { nodes: 0, extra: key("app", budget(1000)), cluster: { home: null, lease_wait_ms: 50 } },
      async (cluster) => {
        const nodes = [await cluster.add(), await cluster.add(), await cluster.add()];
        for (const node of nodes)
          node.options.cluster.join = nodes.filter((other) => other !== node).map(({ address }) => address);
        for (const node of nodes.slice(0, 2)) await node.start();
        await until(
          async () =>
            (await Promise.all(cluster.running().map((node) => node.status()))).every(
              ({ members }) => members.length === 2,
            ),
          "two nodes have met",
        );
        for (const node of cluster.running()) assert.match((await call(node, APP, 100)).text, /no owner node yet/);
        await nodes[2].start();
        for (const node of nodes) await node.reload({ lease_wait_ms: 30000 });
        await cluster.joined();
        assert.equal(await useUp(nodes, APP, 100), 1000);
        assert.equal(new Set((await Promise.all(nodes.map((node) => rightsOf(node)))).map(({ home }) => home)).size, 1);
      },
    ),

  "streams borrow, also in a retired process, and restarts strand nothing": ({ build }) =>
    withMoney(
      build,
      { extra: key("app", "budget: { monthly_usd: 0.1 }") + key("cold", budget(100)) },
      async (cluster, provider) => {
        const [home, other] = cluster.nodes,
          stream = () => served(other, APP, 2000, { stream: true });
        assert.match((await stream()).text, /"finish_reason":"stop"/);
        assert.ok(provider.billedTokens > 300, "the stream got no more than its first reservation");
        provider.holdFrom = 0;
        const retired = stream();
        await until(() => provider.held.length, "the stream is at the provider");
        await other.handOver();
        provider.release();
        assert.match((await retired).text, /"finish_reason":"stop"/);
        await other.retired[0].child.ended;
        await served(home, APP, 100);
        await home.stop();
        await served(other, "cold-key", 100);
        assert.equal((await rightsOf(other)).deputy, "n2");
        await home.start();
        await cluster.joined();
        await until(async () => (await rightsOf(home)).deputy === null, "the home is back");
        await served(other, APP, 100);
        await other.stop();
        const leftTokens = 10000 - (provider.billedTokens - 100); // the other key was billed 100
        assert.equal(await useUp([home], APP, 100), leftTokens - (leftTokens % 100));
      },
    ),

  "a stream that has finished is not cut, and costs what its provider says": ({ build }) =>
    withMoney(
      build,
      { nodes: 1, extra: key("app", "budget: { monthly_usd: 0.031, reserve_output_tokens: 3000 }") },
      async ({ nodes: [node] }, provider) => {
        provider.inOneChunk = true;
        const { text } = await served(node, APP, undefined, { stream: true });
        assert.deepEqual(text.match(/"finish_reason":"\w+"/g), ['"finish_reason":"stop"']);
        assert.match((await call(node, APP, 5000)).text, /has used 0\.03 of/);
      },
    ),

  "a home is moved, lost, and replaced by its backup": ({ build }) =>
    withMoney(build, { extra: key("app", budget(10000)) }, async (cluster) => {
      const [first, second] = cluster.nodes,
        backup = `${cluster.folder}/backup`,
        { id } = await second.status();
      for (const body of [
        {},
        { workspace: 1 },
        { workspace: "default", to: "n9" },
        { workspace: "default", dryrun: true },
        { lost: "n2" },
      ])
        assert.equal((await rehome(first, body)).status, 400, JSON.stringify(body));
      assert.equal((await rehome(first, { workspace: "default", to: "n2" })).json.home, "n2");
      await served(second, APP, 1000);
      assert.equal((await run(`${build}/tollgate`, ["backup", backup, "-d", second.store])).code, 0);
      await served(second, APP, 1000);
      await until(async () => /has used 0\.02 of/.test((await call(first, APP, 20000)).text), "the spend is known");
      await second.kill();
      fs.rmSync(second.store, { recursive: true });
      assert.equal((await run(`${build}/tollgate`, ["restore", backup, "-d", second.store])).code, 0);
      await second.start();
      await seenDown(first, id);
      await cluster.joined();
      assert.equal((await deposit(first, { amount_usd: 1 })).json.error.code, "home_unreachable");

      assert.equal((await rehome(first, { workspace: "default", lost: id })).json.home, "n1");
      assert.equal((await rightsOf(first)).state, "frozen");
      const { at_risk_usd } = (await rehome(first, { lost: id, forfeit: true, dry_run: true })).json;
      assert.ok(
        at_risk_usd <= 0.08 && at_risk_usd > 0.079,
        `${at_risk_usd}: all that is left, less the survivor's standing share`,
      );
      await first.reload({ lease_wait_ms: 50 });
      const refusal = await call(first, APP, 100);
      assert.match(refusal.text, /cannot reach the nodes/);
      assert.deepEqual(retryHints(refusal), ["true", "1", 1]);
      const tooDear = {
        model: "till/reader",
        messages: [{ role: "user", content: "x".repeat(20000) }],
        "x-fallback-chain": ["till/own"],
      };
      assert.deepEqual(retryHints(await call(first, APP, 100, tooDear)), ["true", "1", 1], "its fallback may fit");
      await first.reload({ lease_wait_ms: 30000 });
      assert.equal((await rehome(first, { lost: id, forfeit: true })).status, 200);
      assert.equal(await useUp(cluster.nodes, APP, 500), 8000);
      assert.deepEqual(retryHints(await call(first, APP, 100)), ["false", null, undefined]);
    }),

  "money out of reach is 503 in every dialect, and money that is spent stays 402": ({ build }) =>
    withMoney(
      build,
      {
        nodes: 2,
        extra: `${key("app", budget(1000))}${key("poor", budget(10))}
projects: [{ id: shop, endpoints: [{ slug: ask, model: till/own, budget: { monthly_usd: 0.005, reserve_output_tokens: 100 } }] }]
`,
      },
      async ({ nodes: [home, other] }) => {
        await deposit(home, { amount_usd: 0.001 });
        await until(async () => (await read(other, "balance")).balance_usd === 0.001, "the deposit is known");
        await other.reload({ keys: [ringKey()], lease_wait_ms: 50 });
        const chat = { model: "till/own", max_tokens: 100, messages: [{ role: "user", content: "hello" }] };
        const monthly = (scope) => ({ type: "overloaded", kind: "monthly", scope }),
          balance = { type: "overloaded", kind: null, scope: "balance" };
        const cases = [
          ["/v1/chat/completions", chat, APP, monthly("key")],
          ["/v1/chat/completions", { ...chat, stream: true }, APP, monthly("key")],
          ["/v1/responses", { model: chat.model, input: "hello", max_output_tokens: 100 }, APP, monthly("key")],
          ["/v1/messages", chat, APP, { ...monthly("key"), type: "overloaded_error" }],
          ["/api/shop/ask", { input: "hello" }, KEY, monthly("endpoint")],
          ["/v1/chat/completions", { ...chat, ...HOSTED }, KEY, balance],
          ["/v1/chat/completions", { ...chat, model: "till/free", max_tokens: 500 }, KEY, balance], // only free tokens cover it
        ];
        for (const [path, body, secret, { type, kind, scope }] of cases) {
          const answer = await post(other, path, body, { key: secret }),
            text = await answer.text(),
            { error } = JSON.parse(text);
          assert.deepEqual(
            [answer.status, error.type, error.code],
            [503, type, "budget_unreachable"],
            `${path} ${text}`,
          );
          assert.deepEqual(retryHints({ headers: answer.headers, text }), ["true", "1", 1]);
          const receipt = (await other.admin("GET", `/admin/receipts/${answer.headers.get("x-request-id")}?node=n2`))
            .json;
          assert.deepEqual(
            [receipt.error.code, receipt.error.kind, receipt.error.scope],
            ["budget_unreachable", kind, scope],
          );
        }
        assert.equal((await call(other, "poor-key", 100)).status, 402);
        assert.equal((await call(other, KEY, 500, HOSTED)).status, 402);
        const metrics = await (await fetch(`${other.base}/metrics`, AS_ADMIN)).text();
        for (const line of [
          `budget_unreachable_total ${cases.length}`,
          'budget_refusals_total{scope="key",window="monthly"} 1',
          "balance_refusals_total 1",
        ])
          assert.ok(metrics.includes(`\ntollgate_${line}\n`), line);
      },
    ),

  "a node that is cut off spends as its mode allows": ({ build }) =>
    withMoney(
      build,
      { extra: key("app", budget(10000)), cluster: { epsilon_percent: 20, max_nodes: 4 } },
      async (cluster) => {
        const [home, other] = cluster.nodes;
        await served(home, APP, 4000);
        await until(async () => /has used 0\.04 of/.test((await call(other, APP, 20000)).text), "the spend is known");
        other.options.extra += `${key("new", `workspace: new, ${budget(1000)}`)}workspaces: [{ id: default }, { id: new }]\n`;
        await other.reload({ keys: [ringKey()], lease_wait_ms: 100 });
        assert.match((await call(other, "new-key", 100)).text, /no owner node yet/);
        assert.equal(await useUp([other], APP, 100), 0);
        for (const [mode, tokens] of [
          ["bounded", 500],
          ["observe", 5500],
        ]) {
          await other.reload({ budget_mode: mode });
          await until(async () => (await call(other, APP, 100)).ok, "the mode is current");
          assert.equal(100 + (await useUp([other], APP, 100)), tokens);
        }
        await other.reload({ keys: [cluster.key], budget_mode: "strict", lease_wait_ms: 30000 });
        await served(other, "new-key", 100);
        const budgetsAtHome = async () => (await home.admin("GET", "/admin/budgets")).json.data;
        await until(
          async () => (await budgetsAtHome()).some(({ spent_usd }) => spent_usd === 0.1),
          "the home knows of the debt",
        );
        await until(async () => /has used 0\.10 of/.test((await call(home, APP, 20000)).text), "its refusals say so");
        assert.equal(await useUp(cluster.nodes, APP, 100), 0);
      },
    ),
};

export const suites = [{ name: "cluster budgets", open: async (build) => ({ build, close: async () => {} }), tests }];
