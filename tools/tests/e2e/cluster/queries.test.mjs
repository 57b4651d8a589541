// Any node answers for all: receipts, spend, the audit log and purges, and who did not answer.
import assert from "node:assert/strict";
import { openCluster } from "../support/cluster_world.mjs";
import { KEY, MASTER_KEY, PATIENT, chat, post, run, until } from "../support/harness.mjs";
import { assertLatencies } from "../support/percentiles.mjs";

const CALLS = 450; // each node's receipts take several pieces
const LAB_KEY = "lab-key-for-tests-0123456789";
const USERS = ["ann", "ann b", "=sum", 'say "hi", then', "'=sum", "Zed", "bob"];
const EXTRA = `  - { name: lab, secret: ${LAB_KEY}, workspace: lab, cache: { cache_enabled: true } }
workspaces: [{ id: default, users: { header: X-User } }, { id: lab, retention: { store_prompts: true } }]
routing: { rules: [{ when: { model: test/mock-split }, use: { model: test/dear } }, { when: { model: test/nowhere }, use: { model: test/mock } }], ${PATIENT} }
`;
const DEAR = "  - { id: test/dear, provider: mock, upstream_model: mock, price: { input: 9, output: 9 } }\n";
const nusd = (usd) => Math.round(usd * 1e9);
const sum = (rows, figure) => rows.reduce((total, row) => total + figure(row), 0);
const idsOf = (receipts) => receipts.map(({ request_id }) => request_id);
const get = (node, target, key = MASTER_KEY, headers = {}) =>
  fetch(`${node.base}${target}`, { headers: { authorization: `Bearer ${key}`, ...headers } });
const command = (node, ...words) =>
  run(`${node.build}/tollgate`, words, { TOLLGATE_URL: node.base, TOLLGATE_MASTER_KEY: MASTER_KEY });

async function text(node, target, key) {
  const answer = await get(node, target, key),
    body = await answer.text();
  assert.equal(answer.status, 200, `${target}: ${body}`);
  return body;
}

const json = async (...asked) => JSON.parse(await text(...asked));
const lines = async (...asked) =>
  (await text(...asked))
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));

async function refusal(...asked) {
  const answer = await get(...asked);
  return `${answer.status} ${(await answer.json()).error?.code}`;
}

async function call(node, n, key = KEY) {
  const body = chat("test/mock", {
    user: USERS[n % USERS.length],
    temperature: 0,
    messages: [{ role: "user", content: "word ".repeat(1 + n) }],
  });
  const answer = await post(node, "/v1/chat/completions", body, {
    key,
    headers: {
      "x-user": USERS[n % USERS.length],
      "x-gateway-tags": `all=${n % 4},${[..."abcdefg"].map((name) => `${name}=${n}`)}`,
    },
  });
  assert.equal(answer.status, 200, await answer.text());
  return answer.headers.get("x-request-id");
}

// Each page comes from another node.
async function pages(nodes, target, between = () => {}) {
  const rows = [];
  for (let cursor = "", n = 0; cursor !== null; n++) {
    const page = await json(nodes[n % nodes.length], `${target}${cursor && `&cursor=${cursor}`}`);
    assert.deepEqual(page.unanswered, []);
    rows.push(...page.data);
    cursor = page.next_cursor;
    await between();
  }
  return rows;
}

const eachAlone = async (nodes) =>
  (await Promise.all(nodes.map(({ name }) => lines(nodes[0], `/admin/receipts?format=jsonl&node=${name}`)))).flat();

async function events(answer) {
  const all = await answer.text();
  return {
    ids: idsOf([...all.matchAll(/^data: (.*)$/gm)].map(([, data]) => JSON.parse(data))),
    last: [...all.matchAll(/^id: (.*)$/gm)].at(-1)[1],
  };
}

export const suites = [
  {
    name: "cluster, queries",
    open: (build) => openCluster(build, { nodes: 3, shards: 2, extra: EXTRA, extraModels: DEAR }),
    tests: {
      async "with one node's calls, a merged answer is that node's own"({ nodes: [a, b] }) {
        for (let n = 0; n < 12; n++) await call(b, n);
        const sums = ["user", "tag", "day", "team", "key"].flatMap((by) => [
          `spend?by=${by}&limit=5`,
          `spend?by=${by}&format=csv`,
          `usage?by=${by}`,
          `usage?by=${by}&format=jsonl&limit=3`,
        ]);
        const breakdowns = ["by=user", "by=team&then=tag&limit=4", "by=key", "by=user&then=key"].flatMap((by) => [
          `spend/breakdown?${by}`,
          `receipts/latency?${by}`,
          `receipts/latency?${by}&buckets=true`,
          `spend/breakdown?${by}&format=csv`,
        ]);
        for (const target of [
          ...sums,
          "receipts?format=csv",
          "receipts?limit=12",
          ...breakdowns,
          `receipts/histogram?until=${Math.ceil(Date.now() / 1000) + 9}`,
        ])
          assert.equal(
            (await text(a, `/admin/${target}`)).replace(',"unanswered":[]', "").trim(),
            (await text(a, `/admin/${target}&node=n2`)).trim(),
            target,
          );
      },

      async "lists have each receipt once, newest first, while new ones come"({ nodes }) {
        for (let n = 0; n < CALLS; n += 30)
          await Promise.all(Array.from({ length: 30 }, (_, i) => call(nodes[i % 3], n + i)));
        const all = await lines(nodes[1], "/admin/receipts?format=jsonl"),
          times = all.map(({ timestamp }) => timestamp);
        assert.equal(all.length, CALLS + 12);
        assert.deepEqual(idsOf(all).sort(), idsOf(await eachAlone(nodes)).sort());
        assert.deepEqual(times, times.toSorted().reverse());
        assert.deepEqual((await text(nodes[2], "/admin/receipts?format=csv")).match(/^req_\w+/gm), idsOf(all));
        assert.deepEqual(await pages(nodes, "/admin/receipts?limit=1000"), all);
        assert.deepEqual(
          await pages(nodes, "/admin/receipts?limit=1&user=bob"),
          all.filter(({ user }) => user === "bob"),
        );
        assert.deepEqual(idsOf(await pages(nodes, "/admin/receipts?limit=7", () => call(nodes[0], 0))), idsOf(all));
      },

      async "sums equal the receipts to the nano-USD"({ nodes }) {
        const all = await eachAlone(nodes),
          cost = (rows) => sum(rows, (receipt) => nusd(receipt.cost.total_usd));
        const expected = USERS.map((name) => [name, cost(all.filter(({ user }) => user === name))]).sort(
          (x, y) => y[1] - x[1],
        );
        const figures = (rows) => rows.map((row) => [row.user ?? row.name, nusd(row.spend_usd)]);
        assert.deepEqual(figures(await pages(nodes, "/admin/spend?by=user&limit=2")), expected);
        assert.deepEqual(
          figures(await lines(nodes[1], "/admin/spend?by=user&format=jsonl")).sort(),
          expected.toSorted(),
        );
        const tags = await pages(nodes, "/admin/spend?by=tag&limit=1000"); // each node has more than a page
        assert.deepEqual([tags.length, sum(tags, (row) => nusd(row.spend_usd))], [4 + 7 * CALLS, 8 * cost(all)]);
        assert.equal((await lines(nodes[0], "/admin/spend?by=tag&format=jsonl")).length, tags.length);
        for (const by of ["key", "tag"]) {
          const { total } = await json(nodes[2], `/admin/spend?by=${by}`);
          assert.deepEqual([total.requests, nusd(total.spend_usd)], [all.length, cost(all)]);
        }
        assert.match(
          (await command(nodes[0], "spend", "--node", "n3")).stdout,
          new RegExp(`^total +${CALLS / 3} `, "m"),
        );
        assert.deepEqual(figures((await json(nodes[0], "/admin/spend/breakdown?by=user")).data), expected);
        assert.equal(
          sum(
            (await json(nodes[0], `/admin/receipts/histogram?until=${Math.ceil(Date.now() / 1000) + 9}`)).data,
            ({ requests }) => requests,
          ),
          all.length,
        );
      },

      async "percentiles are those of all nodes' receipts together"({ nodes }) {
        const all = await eachAlone(nodes),
          { data, total, unanswered } = await json(nodes[1], "/admin/receipts/latency?by=user");
        assert.deepEqual([data.map(({ name }) => name).sort(), unanswered], [USERS.toSorted(), []]);
        for (const row of data)
          assertLatencies(
            row,
            all.filter(({ user }) => user === row.name),
            row.name,
          );
        assertLatencies(total, all, "all");
        assert.equal(await refusal(nodes[0], "/admin/receipts/latency?limit=0"), "400 invalid_query");
      },

      async "a receipt is found anywhere, within the caller's workspace and role"({ nodes: [a, b] }) {
        const id = await call(b, 1, LAB_KEY),
          plain = await call(b, 1);
        const token = async (role) => (await a.admin("POST", "/admin/tokens", { name: `a ${role}`, role })).json.secret;
        assert.equal((await json(a, `/v1/receipts/${id}`, LAB_KEY)).node, "n2");
        for (const more of ["", "?node=n2"])
          assert.equal(await refusal(a, `/v1/receipts/${id}${more}`, KEY), "404 receipt_not_found");
        assert.equal(
          await text(a, `/admin/receipts/${id}/explain`),
          await text(b, `/admin/receipts/${id}/explain?node=n2`),
        );
        assert.equal(await refusal(a, `/admin/receipts/${id}/content`, await token("viewer")), "403 role_missing");
        assert.equal(await refusal(a, `/admin/receipts/${plain}/content`), "404 content_not_kept");
        const owner = await token("owner");
        await until(
          async () => (await (await get(a, `/admin/receipts/${id}/content`, owner)).json()).request?.user === USERS[1],
          "the content",
        );
        const [read] = (await json(a, "/admin/audit?action=content.read")).data;
        assert.deepEqual([read.node, read.actor.name, read.address, read.object], ["n2", "a owner", "127.0.0.1", id]);
      },

      async "savings add up over the nodes, also below zero"({ nodes }) {
        for (const [at, model] of ["test/nowhere", "test/mock-split", "test/mock-split"].entries())
          await (await post(nodes[at], "/v1/chat/completions", chat(model), { headers: { "x-user": "saver" } })).text();
        const amounts = (await eachAlone(nodes))
          .filter(({ user }) => user === "saver")
          .map(({ cost }) => nusd(cost.savings_usd));
        assert.deepEqual([amounts.map(Math.sign), sum(amounts, Number) < 0], [[1, -1, -1], true]);
        for (const target of ["spend?by=user", "spend/breakdown?by=user"]) {
          const row = (await json(nodes[0], `/admin/${target}`)).data.find(
            ({ user, name }) => (user ?? name) === "saver",
          );
          assert.deepEqual([row.savings_usd, row.routing_savings_usd].map(nusd), Array(2).fill(sum(amounts, Number)));
          const cells = (await text(nodes[1], `/admin/${target}&format=csv`))
            .split("\r\n")
            .find((line) => line.includes("saver"))
            .split(",");
          assert.deepEqual(
            cells
              .slice(cells.indexOf('"saver"') + 5)
              .slice(0, 6)
              .map(Number),
            [0, 0, row.savings_usd, 0, 0, row.savings_usd],
          );
        }
      },

      async "the audit log has each node's changes once"({ nodes }) {
        for (let n = 0; n < 7; n++) await nodes[n % 3].admin("POST", "/admin/teams", { id: `t${n}` });
        const rows = await pages(nodes, "/admin/audit?action=team.create&limit=2"),
          ids = rows.map(({ id }) => id);
        assert.deepEqual(
          rows.map(({ object, node }) => `${object} ${node}`).sort(),
          [0, 1, 2, 3, 4, 5, 6].map((n) => `t${n} n${(n % 3) + 1}`),
        );
        assert.deepEqual(ids, ids.toSorted().reverse());
        assert.deepEqual(
          (await text(nodes[1], "/admin/audit?action=team.create&format=csv")).match(/aud_\w+/g).sort(),
          ids.toSorted(),
        );
      },

      async "the live stream has all nodes' receipts, and resumes at another node"({ nodes }) {
        const stream = await get(nodes[0], "/admin/receipts/stream?limit=2"),
          made = [];
        for (let n = 0; n < 6; n++) made.push(await call(nodes[n % 3], n));
        const first = await events(stream);
        const rest = await events(
          await get(nodes[1], "/admin/receipts/stream?limit=4", MASTER_KEY, { "last-event-id": first.last }),
        );
        assert.deepEqual([...first.ids, ...rest.ids].sort(), made.sort());
      },

      async "a client that leaves holds nothing on any node"({ nodes }) {
        for (const target of ["receipts/stream", "receipts?format=jsonl"])
          await (await get(nodes[0], `/admin/${target}`)).body.cancel();
        for (const node of nodes)
          await until(async () => (await json(node, "/admin/status")).in_flight === 1, `${node.name} is idle`);
      },

      async "a purge empties every node's cache"({ nodes }) {
        const entries = () => Promise.all(nodes.map(async (node) => (await json(node, "/admin/cache")).entries));
        let n = 100;
        await until(
          async () => (await call(nodes[n % 3], n++, LAB_KEY)) && (await entries()).every(Boolean),
          "each node has entries",
        );
        const { json: body } = await nodes[0].admin("DELETE", "/admin/cache?workspace=lab");
        assert.deepEqual([body.deleted >= 3, body.workspace, body.unanswered], [true, "lab", []]);
        const purges = (await json(nodes[0], "/admin/audit?action=cache.purge")).data;
        assert.deepEqual(
          [purges.filter(({ after }) => after.deleted).length, sum(purges, ({ after }) => after.deleted)],
          [3, body.deleted],
        );
      },

      async "wrong parameters are refused as on one node"({ nodes: [a] }) {
        for (const target of [
          "receipts?limit=0",
          "receipts?cursor=1-2",
          "receipts?format=xml",
          "receipts/stream?cursor=x",
          "spend?by=colour",
          "spend?cursor=x",
          "spend?format=csv&cursor=3",
          "usage?format=json",
          "audit?limit=1001",
          "audit?format=jsonl",
          "audit?colour=red&node=n2",
        ])
          assert.equal(await refusal(a, `/admin/${target}`), "400 invalid_query", target);
        assert.equal(await refusal(a, "/admin/spend?node=n9"), "404 node_not_found");
      },

      async "a node that does not answer is named"({ nodes: [a, b, c] }) {
        const kept = await call(b, 0),
          lost = await call(c, 0),
          stream = await get(a, "/admin/receipts/stream");
        const key = (await a.admin("POST", "/admin/keys", { name: "gone" })).json;
        await c.kill();
        await stream.text();
        for (const target of ["receipts", "spend", "audit"])
          assert.deepEqual((await json(a, `/admin/${target}`)).unanswered, ["n3"]);
        assert.equal((await get(a, "/admin/usage")).headers.get("x-gateway-unanswered"), "n3");
        assert.equal((await json(a, `/v1/receipts/${kept}`, KEY)).node, "n2");
        for (const target of [`receipts/${lost}`, "spend?node=n3"])
          assert.equal(await refusal(a, `/admin/${target}`), "503 node_unanswered");
        assert.match((await command(a, "spend")).stderr, /did not respond: n3\n/);
        assert.match((await command(a, "receipts", "--format", "csv")).stderr, /did not respond/);
        assert.match((await command(a, "keys", "revoke", key.id)).stderr, /not confirmed by: .*"n3"/);
      },

      async "an export that loses a member midway is broken off"(cluster) {
        const [a, b] = cluster.nodes,
          large = await cluster.add();
        await b.stop();
        const filled = await run(`${cluster.build}/backfill`, [b.store, large.store, "30000", "1", "1"]); // more than sockets hold
        assert.equal(filled.code, 0, filled.stderr);
        await large.start();
        await cluster.joined([a, large]);
        assert.ok((await text(a, "/admin/spend/breakdown?by=minute&format=csv")).split("\n").length > 1400);
        const answer = await get(a, "/admin/receipts?format=jsonl");
        assert.deepEqual(answer.headers.get("x-gateway-unanswered").split(",").sort(), ["n2", "n3"]);
        await large.kill();
        await assert.rejects(answer.text());
      },
    },
  },
  {
    name: "cluster, live",
    open: (build) => openCluster(build, { nodes: 3, shards: 2 }),
    tests: {
      async "live figures come from every node with its name, and resume after the last id"({ nodes: [a, b, c] }) {
        const watch = async (target, enough, headers) => {
          let all = "";
          for await (const piece of (await get(a, target, MASTER_KEY, headers)).body.pipeThrough(
            new TextDecoderStream(),
          )) {
            all += piece;
            const found = [...all.matchAll(/id: (.*)\nevent: sample\ndata: (.*)\n\n/g)].map(([, id, data]) => ({
              id,
              ...JSON.parse(data),
            }));
            if (enough(found)) return found;
          }
          assert.fail(`The stream ended: ${all}`);
        };
        const requestsAt = (samples, { name }) =>
          sum(
            samples.filter(({ node }) => node === name),
            ({ requests }) => requests,
          );
        const fromAll = (samples) => new Set(samples.map(({ node }) => node)).size === 3;
        for (let n = 0; n < 12; n++) await call(b, n);
        await call(c, 1);
        const first = await watch(
          "/admin/live?nodes=all",
          (samples) => fromAll(samples) && requestsAt(samples, b) === 12 && requestsAt(samples, c) === 1,
        );
        await call(c, 2);
        const later = await watch(
          "/admin/live?nodes=all",
          (samples) => fromAll(samples) && requestsAt(samples, c) === 1,
          { "last-event-id": first.at(-1).id },
        );
        assert.equal(requestsAt(later, b), 0);
        await watch(
          "/admin/live?nodes=all",
          (samples) => fromAll(samples) && samples.slice(-6).every(({ in_flight }) => in_flight === 0),
        );
        await watch("/admin/live?node=n2", (samples) => sum(samples, ({ requests }) => requests) === 12);
        assert.equal((await watch("/admin/live", (samples) => samples.length))[0].node, undefined);
      },
    },
  },
];
