// A conversation that a budget or a rule has given another model keeps its account, its payer and whole answers.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { fetchWhole } from "../support/client.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { headOf } from "../support/gateway.mjs";
import { KEY, chat } from "../support/harness.mjs";
import { startProvider } from "../support/scripted_provider.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const CHAT = "/v1/chat/completions",
  PRICE = "price: { input: 1, output: 1 }",
  CONVERSATION_COUNT = 12,
  TURN_COUNT = 6;
const accounts = (...names) => `credentials: [${names.map((name) => `{ name: ${name}, api_key: ${name} }`)}]`;
const model = (id, provider, more = "") =>
  `{ id: ${id}, provider: ${provider}, upstream_model: ${id}, ${PRICE}${more} }`;

// Nobody has money for a model that begins with `dear`. The provider refuses `gone`.
const accountsYaml = (origin) => `log: { access: false }
providers:
  - { name: both, kind: openai_compatible, base_url: ${origin}/v1, ${accounts("a", "b", "c")} }
  - { name: lone, kind: openai_compatible, base_url: ${origin}/v1, ${accounts("lone")} }
  - { name: other, kind: openai_compatible, base_url: ${origin}/v1, ${accounts("x", "y")} }
models:
  - ${model("cheap", "both")}
  - ${model("marked", "both", ", prompt_cache: auto")}
  - ${model("dear-beside", "both", ", fallback: [cheap]")}
  - ${model("dear-marked", "both", ", fallback: [marked], prompt_cache: auto")}
  - ${model("dear-lone", "lone", ", fallback: [cheap]")}
  - ${model("dear-elsewhere", "other", ", fallback: [cheap]")}
  - ${model("gone", "other", ", fallback: [cheap]")}
workspaces: [{ id: default, users: { header: X-User, budget: { models: [{ match: "dear*", monthly_usd: 0 }] } } }]
keys: [{ name: app, secret: ${KEY} }]
`;

async function openAccounts(build, nodeCount) {
  const provider = await startProvider(
    ({ body }) => body.model === "gone" && [404, { error: { code: "model_not_found", message: "No such model." } }],
  );
  if (nodeCount === 1) {
    const node = await openScripted(build, accountsYaml(provider.url), { routing: "" });
    return { provider, nodes: [node], close: () => node.close().finally(provider.close) };
  }
  const config = (node) => `${headOf(node)}shards: 1\n${accountsYaml(provider.url)}`,
    cluster = await openCluster(build, { nodes: nodeCount, config });
  return { provider, nodes: cluster.nodes, close: () => cluster.close().finally(provider.close) };
}

// Resolves with the accounts that served the turns, which go round the nodes.
async function converse(world, asked, task) {
  const messages = [{ role: "user", content: `${"Some code. ".repeat(500)}Task ${task} for ${asked}.` }];
  world.provider.calls = [];
  for (let turn = 0; turn < TURN_COUNT; turn++) {
    const node = world.nodes[turn % world.nodes.length],
      body = chat(asked, { messages, max_tokens: 100 });
    world.last = await fetchWhole(node, CHAT, body, { headers: { "x-user": "ann" } });
    assert.equal(world.last.status, 200, world.last.text);
    messages.push({ role: "assistant", content: "Hello" }, { role: "user", content: "Go on." });
  }
  return world.provider.calls.filter(({ body }) => body.model !== "gone").map(({ secret }) => secret);
}

const staying = Object.fromEntries(
  ["dear-beside", "dear-marked", "dear-lone", "dear-elsewhere", "gone"].map((asked) => [
    `each conversation stays with one account of the fallback of ${asked}`,
    async (world) => {
      const paths = [];
      for (let task = 0; task < CONVERSATION_COUNT; task++) paths.push(await converse(world, asked, task));
      assert.deepEqual(
        paths,
        paths.map(([first]) => Array(TURN_COUNT).fill(first)),
      );
      assert.ok(new Set(paths.flat()).size > 1, "the conversations are spread");
    },
  ]),
);

// A replay disregards model budgets.
async function expectReplayAgrees({ nodes: [node], last }) {
  await receiptOf(node, last.id);
  const { json } = await node.admin("POST", "/what-if", { config: null, limit: 1000, until: "2100-01-01T00:00:00Z" });
  assert.ok(json.replayed.past.spend_usd > 0);
  assert.deepEqual(
    json.differences.filter(({ requested_model: asked }) => !asked.startsWith("dear")),
    [],
  );
}

const OWN = "{ name: own, from_caller: true }",
  OWN_SECRET = "sk-of-a-developer";
const SHARES_YAML = `providers:
  - { name: both, kind: openai, base_url: ORIGIN/v1, credentials: [${OWN}, { name: company, api_key: company }] }
  - { name: theirs, kind: openai, base_url: ORIGIN/v1, credentials: [${OWN}] }
models: [${["both", "theirs"].flatMap((provider) => ["old", "new"].map((age) => model(`${age}-${provider}`, provider)))}]
keys: [{ name: app, secret: ${KEY} }]
`;
const SHARES = ["both", "theirs"].map((at) => ({
  when: { model: `old-${at}`, percent: 100 },
  use: { model: `new-${at}` },
}));

const LACKS = {
  "the model": [404, { error: { code: "model_not_found", message: "The model does not exist." } }],
  "the quota": [
    429,
    {
      error: {
        code: "rate_limit_exceeded",
        message: "Request too large for new on tokens per min (TPM): Limit 30000, Requested 125000.",
      },
    },
  ],
};

const shares = {
  async "a share leaves out whoever pays with their own credential"(world) {
    const own = { key: OWN_SECRET, headers: { "x-gateway-key": KEY } },
      served = [];
    for (const [asked, options] of [["old-both", own], ["old-theirs", own], ["old-both"]]) {
      await world.answer();
      world.last = await world.ask(CHAT, chat(asked), options);
      served.push(world.last.code ?? world.calls.map(({ body, secret }) => `${body.model} ${secret}`).join());
    }
    assert.deepEqual(served, [`old-both ${OWN_SECRET}`, `old-theirs ${OWN_SECRET}`, "new-both company"]);
    await expectReplayAgrees({ nodes: [world], last: world.last });
  },

  async "all of a share get the model that they asked for if the account lacks the new one, or the quota"(world) {
    for (const [what, refusal] of Object.entries(LACKS)) {
      await world.answer(({ body }) => body.model === "new-both" && refusal);
      const responses = await Promise.all(Array.from({ length: 40 }, () => world.ask(CHAT, chat("old-both"))));
      assert.deepEqual(new Set(responses.map(({ code, json }) => code ?? json.model)), new Set(["old-both"]), what);
    }
  },
};

// An answer of 16,384 tokens costs 0.33 USD at `dear` and `alone`, and 0.02 at `cheap`.
const DEAR = "provider: p, price: { input: 0, output: 20 }, max_output_tokens: 128000";
const REMAINDERS_YAML = `providers: [{ name: p, kind: openai_compatible, base_url: ORIGIN/v1, ${accounts("a")} }]
models: [${model("cheap", "p")}, { id: dear, ${DEAR}, fallback: [cheap] }, { id: alone, ${DEAR} }]
`;

// Resolves with the model that a stream reached, and the token limit that it got.
async function streamUnder(world, budget, body) {
  const { secret } = (await world.admin("POST", "/keys", { name: "k", budget })).json;
  await world.answer();
  const { status, text } = await world.ask(CHAT, chat("dear", { stream: true, ...body }), { key: secret });
  assert.equal(status, 200, text);
  return world.calls.map(({ body }) => `${body.model} ${body.max_tokens ?? body.max_completion_tokens}`).join();
}
const left = (usd, match = "dear") => ({ models: [{ match, monthly_usd: usd }] });
const LONGEST = { max_tokens: 128000 };

const remainders = {
  async "a model's last cents cut no answer that its fallback would write whole"(world) {
    assert.equal(await streamUnder(world, left(0.1), LONGEST), "cheap 128000");
    assert.equal(await streamUnder(world, left(0.1), { max_tokens: 8000 }), "cheap 8000");
    assert.equal(await streamUnder(world, left(0.1), {}), "cheap undefined");
    assert.equal(await streamUnder(world, { monthly_usd: 400, ...left(0.1) }, LONGEST), "cheap 128000");
  },

  async "the model serves while it has money for a likely answer, or the fallback has no more"(world) {
    const both = { models: [...left(0.1).models, ...left(0.001, "cheap").models] };
    assert.equal(await streamUnder(world, left(0.4), LONGEST), "dear 20000");
    assert.equal(await streamUnder(world, left(0.1), { max_tokens: 4000 }), "dear 4000");
    assert.equal(await streamUnder(world, left(0.1, "alone"), { model: "alone", ...LONGEST }), "alone 5000");
    assert.equal(await streamUnder(world, both, LONGEST), "dear 5000");
    assert.equal(await streamUnder(world, { monthly_usd: 0.1, ...left(5) }, LONGEST), "dear 5000");
  },
};

export const suites = [
  { name: "the end of a model's budget", open: (build) => openScripted(build, REMAINDERS_YAML), tests: remainders },
  {
    name: "a fallback's accounts",
    open: (build) => openAccounts(build, 1),
    tests: { ...staying, "a replay chooses the same accounts": expectReplayAgrees },
  },
  { name: "a fallback's accounts in a cluster", open: (build) => openAccounts(build, 2), tests: staying },
  {
    name: "shares of rules",
    open: (build) => openScripted(build, SHARES_YAML, { routing: `rules: ${JSON.stringify(SHARES)}` }),
    tests: shares,
  },
];
