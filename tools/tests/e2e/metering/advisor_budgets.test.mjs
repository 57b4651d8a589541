// A budget by model also holds where a request has the provider ask that model, by the provider's own bill.
import assert from "node:assert/strict";
import { openCluster } from "../support/cluster_world.mjs";
import { MASTER_KEY, chat, post, until } from "../support/harness.mjs";
import { claude, claudeEvents, events } from "../support/scripted.mjs";
import { EVENTS, startProvider } from "../support/scripted_provider.mjs";

const SONNET = "claude-sonnet-4-6",
  OPUS = "claude-opus-4-6",
  HAIKU = "claude-haiku-4-5",
  OWN = { input_tokens: 100, output_tokens: 1000 },
  OWN_USD = 0.01,
  ADVICE_USD = 0.1,
  TURN_USD = 0.11;

const configuration = (node, origin) => `listen: [{ address: "127.0.0.1:${node.port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${node.store}
shards: 2
providers: [{ name: anthropic, kind: anthropic, base_url: "${origin}", credentials: [{ api_key: made-up }] }]
models:
  - { id: sonnet, provider: anthropic, upstream_model: ${SONNET}, price: { input: 0, output: 10 } }
  - { id: haiku, provider: anthropic, upstream_model: ${HAIKU}, price: { input: 0, output: 10 } }
  - { id: large, provider: anthropic, upstream_model: ${OPUS}, price: { input: 0, output: 100 } }
workspaces:
  - { id: default }
  - { id: people, users: { header: x-user, budget: { monthly_usd: 9, models: [{ match: large, monthly_usd: 0.5 }] } } }
keys:
  - { name: people, secret: people-key, workspace: people }
  - { name: barred, secret: barred-key, budget: { models: [{ match: "*opus*", monthly_usd: 0 }] } }
  - { name: prefixed, secret: prefixed-key, budget: { models: [{ match: "anthropic/*opus*", monthly_usd: 0 }] } }
`;

// The model asks its advisor if the prompt says so.
function answer(world, { body }) {
  const advisor = body.messages[0].content === "Ask." && body.tools[0].model,
    advice = advisor ? [{ type: "advisor_message", model: advisor, ...OWN }] : [],
    usage = { ...OWN, iterations: [...advice, { type: "message", ...OWN }] },
    text = { type: "text", text: "Hello" };
  world.opusUsd += advisor === OPUS ? ADVICE_USD : 0;
  if (!body.stream) return [200, { ...claude([text]), model: body.model, usage }];
  const all = claudeEvents(text).map((each) => (each.type === "message_delta" ? { ...each, usage } : each));
  return [200, events(...all).pieces.join(""), EVENTS];
}

const open = (nodes) => async (build) => {
  const world = { opusUsd: 0 },
    provider = await startProvider((call) => answer(world, call)),
    cluster = await openCluster(build, {
      nodes,
      voters: nodes > 1,
      cluster: { enabled: nodes > 1 },
      config: (node) => configuration(node, provider.url),
    });
  return Object.assign(world, {
    cluster,
    node: cluster.nodes.at(-1),
    close: () => (provider.close(), cluster.close()),
  });
};

async function turn({ node }, key, content, more, user = "ann") {
  const body = chat("sonnet", { max_tokens: 1000, messages: [{ role: "user", content }], ...more }),
    reply = await post(node, "/v1/messages", body, { key, headers: { "x-user": user } });
  return { status: reply.status, text: await reply.text() };
}

const advisedBy = (model) => ({ tools: [{ type: "advisor_20260301", name: "advisor", model }] });

const expectSpent = ({ node }, user, allUsd, largeUsd) =>
  until(async () => {
    const { windows = [] } = (await node.admin("GET", `/admin/people/${user}?workspace=people`)).json;
    return [allUsd, largeUsd].every(
      (usd, i) => Math.abs(windows[i]?.spent_usd - usd) < 1e-9 && windows[i].reserved_usd === 0,
    );
  }, `${user} has spent ${allUsd} USD, ${largeUsd} of it on the large model, and nothing is reserved`);

const tests = {
  async "an amount of 0 keeps the model from advising"(world) {
    const { status, text } = await turn(world, "barred-key", "Ask.", advisedBy(OPUS));
    assert.deepEqual([status, world.opusUsd], [402, 0]);
    assert.match(text, /for the models \*opus\*.* advisor/);
    assert.doesNotMatch(text, /still works/);
    for (const more of [{}, advisedBy(HAIKU), { fallbacks: [{ model: OPUS }] }])
      assert.equal((await turn(world, "barred-key", "Hello.", more)).status, 200, JSON.stringify(more));
  },

  async "an entry with the provider's name covers an advisor that is not configured"(world) {
    const { status, text } = await turn(world, "prefixed-key", "Ask.", advisedBy("claude-opus-4-5"));
    assert.equal(status, 402, text);
    assert.match(text, /for the models anthropic\/\*opus\*/);
  },

  async "a turn counts in the advisor's budget only if the advisor was asked"(world) {
    for (const stream of [false, true])
      for (const content of ["Hello.", "Ask.", "Hello."])
        assert.equal((await turn(world, "people-key", content, { stream, ...advisedBy(OPUS) }, "bob")).status, 200);
    await expectSpent(world, "bob", 4 * OWN_USD + 2 * TURN_USD, 2 * TURN_USD);
    await world.node.stop();
    await world.node.start();
    await expectSpent(world, "bob", 4 * OWN_USD + 2 * TURN_USD, 2 * TURN_USD);
  },

  async "advice ends with its budget, and the model itself goes on"(world) {
    const beforeUsd = world.opusUsd,
      ask = async () => (await turn(world, "people-key", "Ask.", advisedBy(OPUS))).status;
    for (let i = 1; i <= 5; i++) {
      await until(async () => (await ask()) === 200, "the budget is in reach");
      await expectSpent(world, "ann", i * TURN_USD, i * TURN_USD);
    }
    assert.equal(await ask(), 402);
    assert.ok(world.opusUsd - beforeUsd < 0.501);
    assert.equal((await turn(world, "people-key", "Hello.")).status, 200);
  },
};

export const suites = [
  { name: "advisors' budgets", open: open(1), tests },
  { name: "advisors' budgets on three nodes", open: open(3), tests },
];
