// A secret that only its neighbours revealed, that a response has restored, and that comes back without them.
import assert from "node:assert/strict";
import { fetchWhole } from "../support/client.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { headOf } from "../support/gateway.mjs";
import { KEY, OTHER_KEY, eventually, post } from "../support/harness.mjs";
import { EVENTS, chunk, openScripted } from "../support/scripted_world.mjs";

const YAML = `
providers: [{ name: p, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: [{ api_key: upstream-secret }] }]
models: [{ id: m, provider: p, price: { input: 1, output: 2 } }]
workspaces: [{ id: default, users: { header: x-user } }]
keys: [{ name: app, secret: ${KEY} }, { name: other, secret: ${OTHER_KEY} }]
guardrails: { pii_detection_enabled: true, pii_action: mask }
`;
const FILLER = "The build is green, and nothing else has changed. ".repeat(200);

// The model names each placeholder of the request in its prose.
function retell({ body }) {
  const names = new Set(JSON.stringify(body.messages).match(/<[A-Z_]+_\d+>/g)),
    content = `We have used ${[...names].join(" and ")} so far.`;
  if (body.stream) return [200, `${chunk({ content })}${chunk({}, "stop")}data: [DONE]\n\n`, EVENTS];
  const choices = [{ index: 0, message: { role: "assistant", content }, finish_reason: "stop" }];
  return [200, { id: "c", choices, usage: { prompt_tokens: 10, completion_tokens: 5 } }];
}

// Resolves with what the provider and the client got. Each call has its own connection, so it may reach any thread.
async function say(world, user, texts, { stream = false, key } = {}) {
  const messages = [texts].flat().map((content) => ({ role: "user", content }));
  await world.answer(retell);
  const { status, text } = await world.ask(
    "/v1/chat/completions",
    { model: "m", messages, stream },
    { key, headers: { "x-user": user, connection: "close" } },
  );
  assert.equal(status, 200, text);
  return { provider: JSON.stringify(world.calls[0].body.messages), client: text };
}

const isMasked = async (world, user, value, options) =>
  !(await say(world, user, `So far we have used ${value} here.`, options)).provider.includes(value);

const tests = {
  async "each kind is masked when it returns, and restored again"(world) {
    for (const stream of [false, true])
      for (const [words, value] of [
        ["DB_PASSWORD=", "tr0ub4dor-x91"],
        ["DB_PASSWORD=", "correcthorsebattery"],
        ["phone: ", "2025550143"],
        ["SSN: ", "536904399"],
      ]) {
        const user = `${stream}-${value}`;
        assert.equal(await isMasked(world, user, value), false, `${value} is not detected alone`);
        const first = await say(world, user, [`${words}${value}`, "Sum this up in your own words."], { stream });
        assert.deepEqual([first.provider.includes(value), first.client.includes(value)], [false, true], value);
        const next = await say(world, user, `We have used ${value} so far.`, { stream });
        assert.deepEqual([next.provider.includes(value), next.client.includes(value)], [false, true], value);
      }
  },

  async "it is masked in a long text that was scanned before, and keeps its placeholder"(world) {
    const value = "k9-lemon-4471",
      long = [`${FILLER} It is ${value} there.`, FILLER];
    assert.ok((await say(world, "ada", long)).provider.includes(value));
    await say(world, "ada", `DB_PASSWORD=${value}`);
    for (const more of [[], [], ["REDIS_PASSWORD=z7-melon-9920"]])
      assert.match((await say(world, "ada", [...long, ...more])).provider, /It is <API_KEY_1> there/);
    assert.ok((await say(world, "bob", long)).provider.includes(value));
  },

  async "another key or person learns nothing of it"(world) {
    const value = "p4-quince-1185";
    await say(world, "cy", `DB_PASSWORD=${value}`);
    assert.deepEqual(
      [
        await isMasked(world, "cy", value),
        await isMasked(world, "di", value),
        await isMasked(world, "cy", value, { key: OTHER_KEY }),
      ],
      [true, false, false],
    );
  },

  async "a short word stays in other conversations"(world) {
    assert.doesNotMatch((await say(world, "ed", "DB_PASSWORD=string")).provider, /string/);
    assert.equal(await isMasked(world, "ed", "string"), false);
  },

  async "it is masked after a restart"(world) {
    const value = "r2-cherry-7730";
    await say(world, "gus", `DB_PASSWORD=${value}`, { stream: true });
    await world.restart();
    assert.deepEqual([await isMasked(world, "gus", value), await isMasked(world, "hal", value)], [true, false]);
  },

  async "so is one from a stream that was stopped or broke off"(world) {
    for (const end of ["stopped", "broken"]) {
      const value = `z9-${end}-1234`,
        body = { model: "m", stream: true, messages: [{ role: "user", content: `DB_PASSWORD=${value}` }] };
      let upstream,
        text = "";
      await world.answer((_, response) => {
        response.writeHead(200, EVENTS).write(chunk({ content: "We have used <API_KEY_1> so far. " }));
        return (upstream = response);
      });
      const response = await post(world, "/v1/chat/completions", body, { headers: { "x-user": end } });
      for await (const piece of response.body) {
        text += Buffer.from(piece);
        if (text.includes(value) && end === "stopped") break;
        if (text.includes(value)) upstream.destroy();
      }
      await world.restart();
      assert.deepEqual([text.includes(value), await isMasked(world, end, value)], [true, true], end);
    }
  },

  async "it is masked at another node, which has seen the caller before"(world) {
    const config = (node) => headOf(node) + YAML.replace("ORIGIN", world.origin);
    await withCluster(world.build, { config }, async ({ nodes }) => {
      const at = nodes.map((node) =>
        Object.assign(Object.create(world), { ask: (...more) => fetchWhole(node, ...more) }),
      );
      const values = nodes.map((_, n) => `c5-melon-${2000 + n}`);
      for (const node of at) assert.equal(await isMasked(node, "ida", values[0]), false);
      for (const [n, value] of values.entries()) {
        await say(at[n], "ida", `DB_PASSWORD=${value}`);
        for (const node of at) await eventually(() => isMasked(node, "ida", value), "the copy");
      }
    });
  },

  async "the last 64 are remembered"(world) {
    const values = Array.from({ length: 65 }, (_, n) => `w3-plum-${1000 + n}`);
    await say(world, "flo", values.map((value) => `DB_PASSWORD=${value}`).join("\n"));
    const { provider } = await say(world, "flo", `We have used ${values.join(" and ")} so far.`);
    assert.deepEqual(provider.match(/w3-plum-\d+/g), values.slice(0, 1));
  },
};

export const suites = [{ name: "masked returns", open: (build) => openScripted(build, YAML, { shards: 2 }), tests }];
