// `auto` has the ways out that a call by name has.
import assert from "node:assert/strict";
import { admin, receiptOf } from "../support/admin.mjs";
import { CHAT, ask, must } from "../support/bounds_world.mjs";
import { KEY, startMock } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";

const model = (id, quality, more) => ({
  id,
  provider: "mock",
  upstream_model: `mock-${id}`,
  quality,
  price: { input: 1, output: 1 },
  ...more,
});

async function settings(world) {
  const mock = await startMock(world.build);
  world.closers.push({ close: mock.stop });
  world.a.handle = (_, response) => response.writeHead(500).end("{}");
  const provider = (name, base) => ({
    name,
    kind: "openai_compatible",
    base_url: `${base}/v1`,
    credentials: [{ name: "a", api_key: "upstream" }],
  });
  return { providers: [provider("mock", mock.base), provider("failing", world.a.url)], models: [model("first", 0.9)] };
}

async function served(world, more) {
  const answer = await ask(world, KEY, "POST", CHAT, {
    model: "auto",
    messages: [{ role: "user", content: "Thanks!" }],
    ...more,
  });
  return answer.status === 200 ? (await receiptOf(world, answer.id)).execution.model : answer.status;
}

const failing = (more) => model("strong", 0.9, { provider: "failing", ...more });
const [weak, weaker] = [model("weak", 0.3), model("weaker", 0.2)];

const tests = {
  async "a model that fails is followed by its fallbacks, the chain, or the request's own chain"(world) {
    await world.reload({ models: [failing({ fallback: ["weaker"] }), weak, weaker] });
    assert.equal(await served(world), "weaker");
    assert.equal(await served(world, { "x-fallback-chain": ["weak"] }), "weak");
    assert.ok((await served(world, { "x-routing-hints": { min_quality_score: 0.8 } })) >= 500);
    await world.reload({ models: [failing(), weak, weaker], routing: { fallback_chain: ["weaker"] } });
    assert.equal(await served(world), "weaker");
    await world.reload({ models: [failing({ fallback: ["weak"] }), weak], routing: { fallback_enabled: false } });
    assert.ok((await served(world)) >= 500);
  },

  async "a disabled model keeps no weaker one out"(world) {
    await world.reload({ models: [model("off", 0.9), weak, weaker] });
    await must(admin(world, "POST", "/admin/deployments/disable", { deployment: "mock/a/mock-off" }));
    const { id, status } = await ask(world, KEY, "POST", CHAT, {
      model: "auto",
      messages: [{ role: "user", content: "Thanks!" }],
    });
    assert.equal(status, 200);
    const { routing } = await receiptOf(world, id);
    assert.deepEqual(routing.candidates.map((each) => `${each.model} ${each.verdict}`).sort(), [
      "off disabled",
      "weak chosen",
      "weaker below_quality",
    ]);
    await must(admin(world, "POST", "/admin/deployments/enable", { deployment: "mock/a/mock-off" }));
    assert.equal(await served(world), "off");
  },

  async "a provider is disabled as a whole, also in models that it gains, and leaves each deployment's own state"(
    world,
  ) {
    const set = (verb, deployment) => admin(world, "POST", `/admin/deployments/${verb}`, { deployment });
    const off = model("off", 0.95);
    await world.reload({ models: [off, weak] });
    await must(set("disable", "mock/a/mock-off"));
    assert.deepEqual(await must(set("disable", "mock")), { provider: "mock", disabled: true });
    assert.equal(await served(world, { model: "weak" }), 503);
    await world.restart();
    await world.reload({ models: [off, weak, model("new", 0.9)] });
    for (const name of ["weak", "new", "auto"]) assert.equal(await served(world, { model: name }), 503);
    assert.equal((await set("enable", "mock/a/mock-weak")).status, 400);
    for (const [verb, name] of [
      ["reset", "mock"],
      ["disable", "moc"],
      ["disable", ""],
    ])
      assert.equal((await set(verb, name)).status, 404);
    await must(set("enable", "mock"));
    assert.deepEqual([await served(world), await served(world, { model: "off" })], ["new", 503]);
  },
};

export const suites = [
  {
    name: "auto's fallbacks",
    open: (build) => openProjects(build, (world) => settings(Object.assign(world, { build }))),
    tests,
  },
];
