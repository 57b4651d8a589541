// Statements, breakdowns, spend and exports of the same stores are the same bytes from the last release and from the build: on one node, in a
// cluster while its nodes are replaced one by one, and from ClickHouse.
import assert from "node:assert/strict";
import { answersFrom, get, openWarehouse } from "../../engines/warehouse.mjs";
import { ownClock } from "../../faults/host.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { MASTER_KEY, chat, post } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { mixedConfiguration, sendMixedTraffic } from "../support/mixed_traffic.mjs";
import { lastRelease } from "./programs.mjs";

const TIMES = ["2026-02-27T12:00:00Z", "2026-03-01T03:00:00Z", "2026-03-02T12:00:00Z"];
const SUMS = "key workspace team user run project endpoint model provider tag error_code day".split(" ");
const OTHERS =
  "api cache fallback status status_class guardrail hour minute agent address personal_key prompt_cache_miss credential requested_model";
const RANGE = "since=2026-02-27&until=2026-03-03";

// A URL for each combination of the parameters' values. An empty value leaves its parameter out.
const each = (start, parameters) =>
  Object.entries(parameters).reduce(
    (urls, [name, values]) => urls.flatMap((url) => values.map((value) => (value ? `${url}&${name}=${value}` : url))),
    [start],
  );
const LINES = ["csv", "jsonl"];
const STATEMENTS = [
  ...["team", "key", "workspace", "user"].flatMap((by) => [by, `${by}&then=model`, `${by}&then=provider`]),
  ...["team&then=user", "key&then=user", "workspace&then=user", "tag&tag=job"],
];
const TARGETS = [
  ...each("/admin/spend?from=2026-02-27&to=2026-03-02", { by: SUMS, format: ["json", ...LINES] }),
  ...each("/admin/usage?from=2026-02-27&to=2026-03-02", { by: SUMS, format: LINES }),
  ...each(`/admin/spend/breakdown?${RANGE}`, {
    by: [...SUMS, ...OTHERS.split(" ")],
    then: ["", "key", "user"],
    format: ["json", "csv"],
  }),
  ...each("/admin/statement?month=2026-03", { by: STATEMENTS, time_zone: ["", "America/Los_Angeles"], format: LINES }),
  ...each(`/admin/receipts?${RANGE}`, { format: LINES }),
  `/admin/receipts/histogram?${RANGE}`,
];

async function callAsPerson(node, issuer, time) {
  const now = Date.parse(time) / 1000;
  const key = await issuer.token({
    sub: "ada",
    name: 'Ada, "the" first',
    groups: ["all"],
    iat: now - 60,
    nbf: now - 60,
    exp: now + 3600,
  });
  for (const model of ["small", "foreign", "auto"])
    await (await post(node, "/v1/chat/completions", chat(model), { key, headers: { "x-gateway-run": "r1" } })).text();
}

// The release lacks the last columns of each CSV at the nodes of the build, which its receipts leave empty.
function withoutNewField(target, text, released) {
  if (!target.includes("format=csv")) return text;
  const [head, cells] = target.startsWith("/admin/receipts?")
    ? ["external_id,attempts_usd", '"",""']
    : ["unpriced_calls", "0"];
  const lines = released.split("\r\n");
  const cut = (line, i) => (line === `${lines[i]},${i ? cells : head}` ? lines[i] : line);
  return text.split("\r\n").map(cut).join("\r\n");
}

async function readAnswers(node, source) {
  const answers = [];
  if (source) await answersFrom(node, source);
  for (const target of TARGETS) {
    const answer = await get(node, target);
    assert.deepEqual([answer.status, answer.source], [200, source], `${target} ${answer.text.slice(0, 300)}`);
    answers.push(answer.text);
  }
  return answers;
}

async function compare({ build, clock, issuer }, count, house) {
  const config = (node) => `listen: [{ address: "127.0.0.1:${node.port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${node.store}
shards: 1
receipt_sinks: ${JSON.stringify(house?.sinks() ?? {})}
identity: { issuers: [{ issuer: "${issuer.url}", audience: tollgate, name_claim: name, keys: [{ claim: groups, value: all, key: people }] }] }
${mixedConfiguration(node.mock.base)}  - { name: people, secret: people, team: shared }
`;
  await withCluster(build, { nodes: 0, config, env: clock.env, cluster: { enabled: count > 1 } }, async (cluster) => {
    const { nodes } = cluster,
      source = house ? "clickhouse" : null;
    const restart = async (between) => {
      for (const node of cluster.running().toReversed()) await node.stop();
      between?.();
      for (const node of nodes) await node.start();
      if (count > 1) await cluster.joined();
    };
    while (nodes.length < count) (await cluster.add()).build = lastRelease(build);
    for (const [day, time] of TIMES.entries()) {
      await restart(() => clock.set(Math.round((Date.parse(time) - Date.now()) / 1000)));
      for (const [place, node] of nodes.entries()) {
        await sendMixedTraffic(node, { seed: 10 * day + place, calls: 120 / count, clients: 8 });
        await callAsPerson(node, issuer, time);
      }
    }
    await restart();
    const expected = [];
    for (const node of nodes) expected.push(await readAnswers(node, source));
    const { total } = (await get(nodes[0], `/admin/spend/breakdown?${RANGE}`)).json;
    for (const figure of ["spend_usd", "routing_savings_usd", "savings_usd", "cached_tokens"])
      assert.ok(total[figure], figure);
    for (const replaced of nodes) {
      await restart(() => (replaced.build = build));
      for (const [place, node] of nodes.entries())
        for (const [i, text] of (await readAnswers(node, source)).entries())
          assert.equal(
            withoutNewField(TARGETS[i], text, expected[place][i]),
            expected[place][i],
            `${TARGETS[i]} at ${node.name}, after ${replaced.name} was replaced`,
          );
    }
    console.log(`${TARGETS.length * count * count} answers compared`);
  });
}

export const suites = [
  {
    name: "last release, figures",
    async open(build) {
      const clock = ownClock(),
        issuer = await startIssuer();
      assert.ok(clock.env, clock.why);
      return { build, clock, issuer, close: () => (clock.close(), issuer.close()) };
    },
    tests: {
      "one node gives the same bytes": (world) => compare(world, 1),
      "a mixed cluster and a renewed one give the same bytes": (world) => compare(world, 2),
      async "ClickHouse gives the same bytes"(world) {
        const house = await openWarehouse(world.build);
        await compare(world, 2, house).finally(house.close);
      },
    },
  },
];
