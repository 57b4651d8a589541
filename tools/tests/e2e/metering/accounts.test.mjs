// Reports by credential and by requested model add up to what each account at the providers was asked for.
import assert from "node:assert/strict";
import { fetchWhole } from "../support/client.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { headOf } from "../support/gateway.mjs";
import { KEY, MASTER_KEY, chat, run, until } from "../support/harness.mjs";
import { startProvider } from "../support/scripted_provider.mjs";

const PRICE = "price: { input: 0, output: 1000000 }"; // a call costs 1 USD
const CALLS = 60;

const configOf = (node, url) => `${headOf(node)}shards: 1
providers:
  - name: north
    kind: openai_compatible
    base_url: ${url}/v1
    credentials: [{ name: main, api_key: north/main }, { name: spare, api_key: north/spare }]
  - { name: south, kind: openai_compatible, base_url: ${url}/v1, credentials: [{ name: main, api_key: south/main }] }
models:
  - id: shared
    aliases: [nickname]
    deployments: [{ provider: north, upstream_model: at-north }, { provider: south, upstream_model: red }]
    ${PRICE}
keys: [{ name: app, secret: ${KEY} }]
`;

const open = (nodes) => async (build) => {
  const provider = await startProvider();
  const config = (node) => configOf(node, provider.url);
  const cluster = await openCluster(build, { nodes, cluster: { enabled: nodes > 1 }, config });
  const [node] = cluster.nodes,
    get = (target) => node.admin("GET", `/admin/${target}`),
    sent = [];
  for (let i = 0; i < CALLS; i++) {
    const [model, centre] = [i % 4 ? "shared" : "nickname", ["", "4200", "4300"][i % 3]];
    const headers = { "x-gateway-tags": `job=a${centre && `,centre=${centre}`}` };
    const { id } = await fetchWhole(cluster.nodes[i % nodes], "/v1/chat/completions", chat(model), { headers });
    const { secret: account, body } = provider.calls.at(-1);
    sent.push({ id, model, centre, account, upstream: body.model });
  }
  await until(async () => (await get("spend")).json.total.requests === CALLS, "all receipts are stored");
  async function command(...args) {
    const result = await run(`${build}/tollgate`, [...args, "--url", node.base], { TOLLGATE_MASTER_KEY: MASTER_KEY });
    assert.equal(result.code, 0, result.stderr);
    return result.stdout;
  }
  return { get, sent, command, close: () => cluster.close().finally(provider.close) };
};

const billOf = (calls, nameOf) =>
  Object.fromEntries([...Map.groupBy(calls, nameOf)].map(([name, group]) => [name, group.length]));
const usdOf = (rows, nameOf) => Object.fromEntries(rows.map((row) => [nameOf(row), Number(row.spend_usd)]));

function rowsOf(csv) {
  const [head, ...lines] = csv
    .trimEnd()
    .split("\r\n")
    .map((line) => line.split(/,(?=(?:[^"]*"[^"]*")*[^"]*$)/).map((cell) => cell.replaceAll('"', "")));
  for (const cells of lines) assert.equal(cells.length, head.length);
  return lines.map((cells) => Object.fromEntries(head.map((name, i) => [name, cells[i]])));
}

const tests = {
  async "a receipt names the model that the provider was asked for"({ get, sent }) {
    const wanted = Object.fromEntries(sent.map(({ id, upstream }) => [id, upstream]));
    const { data } = (await get("receipts")).json;
    assert.deepEqual(Object.fromEntries(data.map((r) => [r.request_id, r.execution.upstream_model])), wanted);
    const rows = rowsOf((await get("receipts?format=csv")).text);
    assert.deepEqual(Object.fromEntries(rows.map((r) => [r.request_id, r.upstream_model])), wanted);
  },

  async "sums by credential keep two providers' equal names apart"({ get, sent, command }) {
    const bill = billOf(sent, (call) => call.account);
    assert.deepEqual(
      usdOf((await get("spend/breakdown?by=credential")).json.data, (row) => row.name),
      bill,
    );
    assert.deepEqual(
      usdOf(rowsOf(await command("spend", "--by", "credential", "--format", "csv")), (row) => row.credential),
      bill,
    );
    assert.match(await command("spend", "--by", "requested_model"), /shared +45 .*\n *nickname +15 .*\n *total +60 /);
  },

  async "a credential is found by its name, with or without its provider"({ get, sent, command }) {
    for (const [wanted, pattern] of [
      ["main", /main/],
      ["south/main", /south/],
      ["south/spare", /none/],
      ["north", /none/],
    ]) {
      const calls = sent.filter(({ account }) => pattern.test(account));
      assert.equal((await get(`receipts?credential=${wanted}`)).json.data.length, calls.length);
      assert.equal(rowsOf(await command("receipts", "--credential", wanted, "--format", "csv")).length, calls.length);
      // The filter takes the model under both its names, and the rows keep them apart.
      const options = ["--by", "requested_model", "--credential", wanted, "--requested-model", "nickname"];
      assert.deepEqual(
        usdOf(rowsOf(await command("spend", ...options, "--format", "csv")), (row) => row.requested_model),
        billOf(calls, (call) => call.model),
      );
    }
  },

  async "a statement has each cost centre's part of each invoice"({ get, sent, command }) {
    const month = (await get("receipts")).json.data[0].timestamp.slice(0, 7);
    for (const [then, member] of [
      ["credential", "account"],
      ["requested_model", "model"],
    ]) {
      const rows = rowsOf(await command("statement", month, "--tag", "centre", "--then", then));
      assert.deepEqual(
        usdOf(rows, (row) => `${row.tag}=${row.value} ${row[then]}`),
        billOf(sent, (call) => `centre=${call.centre} ${call[member]}`),
      );
    }
  },
};

export const suites = [1, 2].map((nodes) => ({ name: `accounts at ${nodes} nodes`, open: open(nodes), tests }));
