// A tool loop of three turns with reasoning, at each kind of provider and from each client API. A relay before the
// simulator keeps its bytes, so the bill and the reasoning that has to come back are those that the provider stated.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { KINDS } from "../support/every_kind.mjs";
import { basicsOf, openGateway, yamlOf } from "../support/gateway.mjs";
import { KEY, startMock } from "../support/harness.mjs";
import { OPEN_MODELS, RATES, TABLE, THOUGHT, eachApi, loop, pathOf } from "../support/makers.mjs";
import { startProvider } from "../support/scripted_provider.mjs";

const CLAUDE = "claude-sonnet-4-6",
  GEMINI = "gemini-3.1-pro-preview",
  GPT = "gpt-5.5",
  AWS = {
    credentials: [{ access_key_id: "AKIDEXAMPLE", secret_access_key: "mock-secret/key+1", region: "eu-west-1" }],
  };

// The kind, its model, its path at the simulator, and its further settings.
const PLACES = [
  ...Object.entries(OPEN_MODELS).map(([kind, [model]]) => [kind, model, pathOf(kind)]),
  ["openai", GPT, "/v1"],
  ["azure", GPT, "/openai/v1"],
  ["anthropic", CLAUDE, "/v1"],
  ["anthropic_aws", CLAUDE, "/v1", { headers: { "anthropic-workspace-id": "w" } }],
  ["gemini", GEMINI, "/v1beta"],
  ["vertex", GEMINI, "", { project: "p" }],
  ["vertex", CLAUDE, "", { project: "p" }],
  ["bedrock", `us.anthropic.${CLAUDE}`, "", { ...AWS, claude_api: "converse" }],
  ["bedrock", `global.anthropic.${CLAUDE}`, "", { ...AWS, claude_api: "invoke" }],
  ["bedrock_mantle", `anthropic.${CLAUDE}`, "/mantle"],
  ["bedrock_mantle", `openai.${GPT}`, "/mantle"],
  ["bedrock_mantle", "qwen.qwen3-32b", "/mantle"],
  ["mistral", "magistral-medium-latest", "/mistral/v1"],
  ["cohere", "command-a-reasoning-08-2025", "/v2"],
].map(([kind, upstream, path, settings], i) => ({ id: `${kind}-${i}`, kind, upstream, path, settings }));

// InvokeModel wraps each event of a stream.
const decoded = (text) => text.replaceAll(/"bytes":"([^"]+)"/g, (_, event) => atob(event));

async function open(build) {
  const mock = await startMock(build, 0),
    exchanges = [];
  async function relay({ path, headers, body }) {
    const target = mock.base + path.replace(/^\/mantle(\/anthropic|\/openai)?/, "");
    const [response] = await once(http.request(target, { method: "POST", headers }).end(body), "response");
    const bytes = Buffer.concat(await response.toArray());
    exchanges.push({ sent: body.toString(), said: decoded(bytes.toString()) });
    return [response.statusCode, bytes, { "content-type": response.headers["content-type"] }];
  }
  const provider = await startProvider(relay, { raw: true });
  const configure = (world) =>
    yamlOf({
      ...basicsOf(world),
      providers: PLACES.map(({ id, kind, path, settings }) => ({
        name: id,
        kind,
        base_url: provider.url + path,
        credentials: [{ api_key: "k" }],
        ...settings,
      })),
      models: PLACES.map(({ id, upstream }) => ({ id, provider: id, upstream_model: upstream, price: RATES })),
      keys: [{ name: "app", secret: KEY }],
    });
  const world = await openGateway(build, configure, { after: () => mock.stop() });
  return Object.assign(world, { mock, exchanges, closers: [provider] });
}

// Anthropic and Converse count the cache's tokens beside the input, and the others within it. Cohere bills fewer
// tokens than it counts.
function billOf(said) {
  const usage = said.match(/"billed_units":\{.*?\}/)?.[0] ?? said;
  const count = (names) => Number([...usage.matchAll(new RegExp(`"(?:${names})":(\\d+)`, "g"))].at(-1)?.[1] ?? 0);
  const cached = count(
    "cached_tokens|prompt_cache_hit_tokens|cachedContentTokenCount|cache_read_input_tokens|cacheReadInputTokens",
  );
  const written = count("cache_write_tokens|cache_creation_input_tokens|cacheWriteInputTokens");
  const input = count("prompt_tokens|input_tokens|inputTokens|promptTokenCount");
  const output = count("completion_tokens|output_tokens|outputTokens|candidatesTokenCount");
  const fresh = /"cache_read_input_tokens"|"inputTokens"/.test(usage) ? input : input - cached - written;
  const thoughts = count("thoughtsTokenCount");
  return (
    (fresh * RATES.input + cached * RATES.cached_input + written * RATES.cache_write) / 1e6 +
    ((output + thoughts) * RATES.output) / 1e6
  );
}

const sealsOf = (text) =>
  Array.from(text.matchAll(/"(?:signature|thoughtSignature|encrypted_content)":"([^"]+)"/g), ([, seal]) => seal);

function checkReasoning({ kind }, name, [first, second, third]) {
  const seals = [first, second].map(({ said }) => sealsOf(said).at(-1)),
    row = TABLE.find((each) => each.kind === kind);
  if (seals[0]) return assert.deepEqual(sealsOf(third.sent), seals);
  if (!row) return assert.equal(third.sent.split(THOUGHT).length - 1, 2);
  const earlier = JSON.parse(third.sent).messages.filter(({ role }) => role === "assistant");
  // A chat passes with the name that the provider gave.
  const returned = earlier.map((turn) =>
    row.member && name !== "chat" ? turn[row.member] : (turn.reasoning_content ?? turn.reasoning),
  );
  if (row.member || name !== "chat") assert.deepEqual(returned, Array(2).fill(row.member && THOUGHT));
}

const walk = (place) => (world) =>
  eachApi(async (api, name) => {
    for (const stream of [false, true]) {
      world.exchanges.length = 0;
      const thinking = name === "messages" ? { thinking: { type: "adaptive" } } : {};
      const answers = await loop(world, api, place.id, { stream, effort: "high", ...thinking });
      assert.equal(world.exchanges.length, 3);
      checkReasoning(place, name, world.exchanges);
      for (const [turn, { receipt }] of answers.entries()) {
        const billed = billOf(world.exchanges[turn].said);
        assert.ok(Math.abs(receipt.cost.total_usd - billed) < 2e-9, `${receipt.cost.total_usd} for ${billed} USD`);
      }
    }
  });

const kindsOf = (rows) => new Set(rows.map(({ kind }) => kind));

const tests = {
  "every kind of the gateway has a place here": () => assert.deepEqual(kindsOf(PLACES), kindsOf(KINDS)),
  ...Object.fromEntries(
    PLACES.map((place) => [
      `${place.kind}, ${place.upstream}: it gets its reasoning back, and is booked as it bills`,
      walk(place),
    ]),
  ),
};

export const suites = [{ name: "tool loops", open, tests }];
