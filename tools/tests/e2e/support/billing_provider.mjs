// Gateways with a value of `reservations`, or none, before a scripted provider of chats that keeps its own bill at list prices.
// The provider holds its answers until a test lets them go.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ownClock } from "../../faults/host.mjs";
import { atNoon } from "../last_release/programs.mjs";
import { admin, metric } from "./admin.mjs";
import { chatAnswer, chatEnd, chatUsage, limitOf } from "./billed.mjs";
import { fetchWhole } from "./client.mjs";
import { openCluster } from "./cluster_world.mjs";
import { MASTER_KEY, PATIENT, until } from "./harness.mjs";
import { EVENTS, chunk, startProvider } from "./scripted_provider.mjs";

export const ASTRA = "gpt-6.3-astra",
  PDF_TOKENS = 100000,
  PDF = "data:application/pdf;base64,JVBERi0xLjQK";
const WAVE_MS = 50; // No metric shows that a call is about to get its turn.
const USD_A_MILLION = { [ASTRA]: [8, 40], "gpt-5.5": [5, 30] };

export const chatOf = (bytes, more) => ({
  model: ASTRA,
  messages: [{ role: "user", content: "".padEnd(bytes, "The test fails. ") }],
  ...more,
});

const configuration = (node, origin, mode, shards) => `listen: [{ address: "127.0.0.1:${node.port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${node.store}
shards: ${shards}
${(node.options.mode ?? mode) ? `reservations: ${node.options.mode ?? mode}` : ""}
routing: { ${PATIENT} }
log: { access: false }
http: { overload_delay_ms: 60000, keepalive_timeout_ms: 86400000 }
keys: [{ name: first, secret: opens-the-table-of-runs-at-the-start, runs: { max_calls: 1 } }]
providers:
  - { name: openai, kind: openai, base_url: "${origin}/v1", credentials: [{ api_key: made-up }] }
  - { name: azure, kind: azure, base_url: "${origin}/openai/v1", credentials: [{ api_key: made-up }] }
  - { name: aws, kind: bedrock, base_url: "${origin}", credentials: [{ api_key: made-up, region: us-east-1 }] }
models:
  - { id: ${ASTRA}, provider: openai }
  - { id: gpt-5.5, provider: openai }
  - { id: rescued, provider: openai, upstream_model: ${ASTRA}, fallback: [gpt-5.5] }
  - { id: hosted, provider: openai, upstream_model: ${ASTRA}, hosted: true }
  - { id: free, provider: openai, upstream_model: ${ASTRA}, hosted: true, free_tokens_per_month: 20000 }
  - { id: astra, provider: azure, upstream_model: ${ASTRA}, catalog_provider: openai }
  - { id: opus, provider: aws, upstream_model: global.anthropic.claude-opus-5-5 }
`;

class World {
  held = [];
  calls = [];
  accountCount = 0;

  answer(script) {
    Object.assign(this.provider, { script, calls: [] });
  }

  async #serve({ path, body }, response) {
    const sent = JSON.stringify(body.messages ?? body.input),
      prompt = sent.includes(PDF) ? PDF_TOKENS : Math.ceil(sent.length / 4);
    if (path.endsWith("/input_tokens")) return [200, { input_tokens: prompt }];
    const hangsUp = this.hangsUpOn(this.bill.length),
      output = hangsUp ? 0 : Math.min(limitOf(body), this.wantedTokens),
      [inputUsd, outputUsd] = USD_A_MILLION[body.model];
    this.bill.push({ limit: limitOf(body), usd: (prompt * inputUsd + output * outputUsd) / 1e6 });
    if (hangsUp) return response.destroy();
    await new Promise((resolve) => this.hold(resolve));
    if (body.input)
      return [
        200,
        { id: "resp_1", status: "completed", output: [], usage: { input_tokens: prompt, output_tokens: output } },
      ];
    const usage = chatUsage(prompt, output, 0);
    return body.stream ? [200, chunk({ content: "Hello" }) + chatEnd(usage), EVENTS] : [200, chatAnswer(usage)];
  }

  async admin(method, rest, body) {
    const { status, json } = await admin(this.nodes[0], method, `/admin/${rest}`, body);
    assert.ok(status < 300, `${method} ${rest}: ${JSON.stringify(json)}`);
    return json;
  }

  // Begins a new bill, for a key in a team and a workspace of its own. Each answer needs `wantedTokens`.
  async openAccount({ key, team, workspace }, wantedTokens = 3000) {
    const id = `account${this.accountCount++}`;
    await this.release(); // of a test that has failed
    await this.admin("POST", "workspaces", { id, ...workspace });
    await this.admin("POST", "teams", { id, workspace: id, ...team });
    this.key = await this.admin("POST", "keys", { name: id, workspace: id, team: id, ...key });
    if (this.nodes.length > 1) await this.cluster.converged();
    Object.assign(this, { id, wantedTokens, bill: [], calls: [], endedCount: 0, hangsUpOn: () => false });
    this.hold = (answer) => this.held.push(answer);
    this.answer((call, response) => this.#serve(call, response));
  }

  // In a cluster, the last node is not the one that owns the money.
  send(
    body,
    { node = this.nodes.at(-1), user = "ada", target = body.input ? "/v1/responses" : "/v1/chat/completions" } = {},
  ) {
    const headers = { "x-gateway-run": "task", "x-user": user, "x-gateway-tags": "job=nightly" };
    this.calls.push(fetchWhole(node, target, body, { key: this.key.secret, headers }).finally(() => this.endedCount++));
    return this.calls.at(-1);
  }

  async waitingCount() {
    const counts = await Promise.all(this.nodes.map((node) => metric(node, "tollgate_queue_requests")));
    return counts.reduce((sum, count) => sum + count);
  }

  // Resolves with the number of calls that are at the provider, once all others wait or have ended.
  // `body` may be a function that makes each.
  async sendTogether(count, body, nodes = this.nodes.slice(-1)) {
    for (let i = 0; i < count; i++) this.send(body.call?.() ?? body, { node: nodes[i % nodes.length] });
    return this.decided();
  }

  async decided() {
    await until(
      async () => (await this.waitingCount()) + this.held.length + this.endedCount === this.calls.length,
      "each call is at the provider, waits or has ended",
    );
    return this.held.length;
  }

  // The same, once no further call gets its turn.
  async settled() {
    for (let count; count !== (count = await this.decided());) await sleep(WAVE_MS);
    return this.held.length;
  }

  // Answers all calls that are at the provider at once, until none is left. Resolves with the number of each wave.
  async releaseInWaves() {
    const waves = [];
    while (this.endedCount < this.calls.length) {
      const endedBefore = this.endedCount;
      await until(() => this.held.length || this.endedCount === this.calls.length, "a wave begins");
      await this.settled();
      const wave = this.held.splice(0);
      wave.forEach((answer) => answer());
      await until(() => this.endedCount >= endedBefore + wave.length, "the wave has ended");
      if (wave.length) waves.push(wave.length);
    }
    return waves;
  }

  // Resolves with all responses.
  release() {
    this.hold = (answer) => answer();
    this.held.splice(0).forEach(this.hold);
    return Promise.all(this.calls);
  }

  async budget() {
    return (await this.admin("GET", "budgets")).data.find(({ id }) => id === this.key.id);
  }

  get billUsd() {
    return this.bill.reduce((sum, { usd }) => sum + usd, 0);
  }

  get cutCount() {
    return this.bill.filter(({ limit }) => limit < this.wantedTokens).length;
  }
}

// One node is a gateway without a cluster.
export async function openBilling(build, mode, nodeCount, { env = atNoon(), shards = 2 } = {}) {
  const provider = await startProvider(),
    clustered = nodeCount > 1;
  const cluster = await openCluster(build, {
    nodes: nodeCount,
    voters: clustered,
    env,
    cluster: { enabled: clustered },
    config: (node) => configuration(node, provider.url, mode, shards),
  });
  const close = () => (provider.close(), cluster.close());
  return Object.assign(new World(), { mode, provider, cluster, nodes: cluster.nodes, close });
}

// One gateway, whose time passes only by world.pass().
export async function openBillingWithClock(build) {
  const clock = ownClock();
  assert.ok(clock.env, clock.why);
  process.once("exit", clock.close);
  let offsetS = 86400 + 43200 - (Math.floor(Date.now() / 1000) % 86400); // tomorrow's noon
  clock.set(offsetS);
  const env = { ...clock.env, FAKETIME_DONT_FAKE_MONOTONIC: "0" },
    world = await openBilling(build, null, 1, { env, shards: 1 });
  world.nowS = () => Date.now() / 1000 + offsetS;
  world.step = (seconds) => clock.set((offsetS += seconds));
  // Each look at the queue wakes the only shard, which then runs its due timers.
  world.pass = async (seconds, waitingCount) => {
    world.step(seconds);
    for (let i = 0; i < 3; i++)
      await until(async () => (await world.waitingCount()) === waitingCount, `${waitingCount} calls wait`);
  };
  return world;
}
