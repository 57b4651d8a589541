// Embeddings and images, and what they mean for the calls beside them.
import { constants, gzipSync } from "node:zlib";
import { events, gemini, whole } from "../../../tools/tests/e2e/support/scripted.mjs";
import { ROUTED, call, longestWait, stage } from "../stage.mjs";
import { base64, chatOf, embeddingsOf, fresh, noise, prose, table, times, user, vector, words } from "../texts.mjs";

const DIMENSIONS = 3072;
const common = { scene: stage, run: call, floor: ROUTED };

const embeddings = (model, random, count, more) => ({
  path: "/v1/embeddings",
  body: fresh(JSON.stringify({ model, input: times(count, (n) => `NEW ${n} ${words(random, 8)}`), ...more })),
});

const passed = (world, { size, random }) => ({
  ...embeddings("openai", random, size),
  answer: embeddingsOf(size, vector(random, DIMENSIONS)),
});

const passedBase64 = (world, { size, random }) => ({
  ...embeddings("openai", random, size, { encoding_format: "base64" }),
  answer: embeddingsOf(size, noise(random, 4 * DIMENSIONS).toString("base64")),
});

// Rows of responses that only pass: with a Content-Length, in chunks, and compressed.
// Huffman codes alone compress these as little as real vectors, which do not repeat.
const ARRIVALS = {
  "": (answer) => answer,
  "-chunked": (answer) => ({ ...answer, stream: true }),
  "-gzip": (answer) => ({
    ...answer,
    stream: true,
    encoding: "gzip",
    pieces: [gzipSync(answer.pieces[0], { strategy: constants.Z_HUFFMAN_ONLY })],
  }),
};
const passing = (name, inputOf, more) =>
  Object.entries(ARRIVALS).map(([ending, arrive]) => ({
    ...more,
    name: name + ending,
    input(world, drawn) {
      const { answer, ...input } = inputOf(world, drawn);
      return { ...input, answer: arrive(answer), passedBytes: answer.pieces[0].length };
    },
  }));

const pictures = (world, { size, random }) => ({
  path: "/v1/images/generations",
  body: JSON.stringify({ model: "openai", prompt: "Draw." }),
  answer: whole({
    created: 1,
    data: [{ b64_json: base64(random, size) }],
    usage: { input_tokens: 7, output_tokens: 3 },
  }),
});

// Gemini takes 100 texts at a time. The floor gets all their vectors at once.
function fromGemini(encoding_format) {
  return (world, { size, random }) => {
    const values = vector(random, DIMENSIONS),
      answers = {};
    const answerOf = (count) => (answers[count] ??= whole({ embeddings: times(count, () => ({ values })) }));
    return {
      ...embeddings("gemini", random, size, { encoding_format }),
      answer: (body) => answerOf(JSON.parse(body).requests?.length ?? size),
    };
  };
}

const fromTitan = (world, { size, random }) => ({
  ...embeddings("titan", random, size),
  answer: whole({ embedding: vector(random, 1024), inputTextTokenCount: 9 }),
  count: size,
});
async function eachRouted(world, input) {
  for (let n = 0; n < input.count; n++) await ROUTED.run(world, { ...input, body: "{}" });
}

const image = (world, { size, random }) => ({
  body: chatOf("gemini", [user("Draw.")], { stream: true }),
  answer: events(gemini([{ inlineData: { mimeType: "image/png", data: base64(random, size) } }], "STOP")),
});

const maskedTable = (world, { size, random }) => ({
  key: "masked",
  body: fresh(chatOf("quick", [user(`NEW\n${table(random, size)}`)])),
});

function behind(name, size, unit, longOf) {
  const input = (world, drawn) => ({
    long: longOf(world, drawn),
    body: chatOf("quick", [user(prose(drawn.random, 500000))]),
  });
  const waitOf =
    (key) =>
    (world, { long, body }) =>
      longestWait(world, long, { key, body });
  const floor = { name: "another team's wait", run: waitOf("stranger") };
  return { scene: stage, name, size, unit, input, run: waitOf("teammate"), floor, target: 3 };
}

const SMALL = { key: "stranger", body: chatOf("quick", [user("Hi.")]) };
const texts = { ...common, size: 204, unit: "texts" },
  drawing = { ...common, size: 1000000, unit: "bytes", input: image };

export const rows = [
  behind("wait-behind-embeddings", 204, "texts", passed),
  behind("wait-behind-table", 200000, "bytes", maskedTable),
  ...passing("embeddings-passed", passed, texts),
  ...passing("embeddings-passed-base64", passedBase64, texts),
  ...passing("image-passed", pictures, { ...drawing, size: 2500000 }),
  { ...texts, name: "embeddings-gemini-float", input: fromGemini("float") },
  { ...texts, name: "embeddings-gemini-base64", input: fromGemini("base64"), target: 4 },
  { ...texts, name: "embeddings-cache-miss", size: 50, input: (...given) => ({ ...passed(...given), key: "cached" }) },
  {
    ...texts,
    name: "embeddings-titan",
    size: 10,
    input: fromTitan,
    floor: { name: "each through a route", run: eachRouted },
  },
  { ...drawing, name: "image-stream" },
  { ...drawing, name: "wait-during-image", run: (world, long) => longestWait(world, long, SMALL, /^shard/), target: 1 },
];
