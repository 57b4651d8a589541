// The model routes beside chats and embeddings, providers' files, and HTTP routes.
import { events, whole } from "../../../tools/tests/e2e/support/scripted.mjs";
import { ask } from "../ask.mjs";
import { ROUTED, row } from "../stage.mjs";
import { base64, formOf, noise, prose, times, words } from "../texts.mjs";

const usage = { input_tokens: 7, output_tokens: 3 };
const ANYTHING = /$/;

const json = (path, body, answer, expected) => ({ path, body: JSON.stringify(body), answer, expected });
const binary = (type, bytes) => ({ type, pieces: [bytes] });

const transcription = (bytes, random) => ({
  ...formOf({ model: "openai" }, "file", "talk.mp3", noise(random, bytes)),
  path: "/v1/audio/transcriptions",
  answer: whole({ text: "Hello.", usage: { type: "tokens", ...usage } }),
});

const speech = (bytes, random) =>
  json(
    "/v1/audio/speech",
    { model: "openai", input: "Hello.", voice: "alloy" },
    binary("audio/mpeg", noise(random, bytes)),
    ANYTHING,
  );

const edit = (bytes, random) => ({
  ...formOf({ model: "openai", prompt: "Draw." }, "image", "a.png", noise(random, bytes)),
  path: "/v1/images/edits",
  answer: whole({ created: 1, data: [{ b64_json: "AAAA" }], usage }),
});

function partialImages(bytes, random) {
  const b64_json = base64(random, bytes / 3);
  const partial = times(2, (n) => ({ type: "image_generation.partial_image", b64_json, partial_image_index: n }));
  const answer = events(...partial, { type: "image_generation.completed", b64_json, usage });
  return json("/v1/images/generations", { model: "openai", prompt: "Draw.", stream: true, partial_images: 2 }, answer);
}

const rerank = (count, random) =>
  json(
    "/v1/rerank",
    { model: "cohere", query: "Which?", documents: times(count, () => words(random, 100)) },
    whole({ results: times(count, (index) => ({ index, relevance_score: random() })) }),
    /relevance_score/,
  );

const moderation = (bytes, random) =>
  json(
    "/v1/moderations",
    { model: "openai", input: prose(random, bytes) },
    whole({ id: "m", model: "up", results: [{ flagged: false }] }),
    /flagged/,
  );

const completions = (bytes, random) =>
  json(
    "/v1/completions",
    { model: "openai", prompt: prose(random, bytes) },
    whole({
      id: "c",
      model: "up",
      choices: [{ index: 0, text: "Hello.", finish_reason: "stop" }],
      usage: { prompt_tokens: 7 },
    }),
  );

let files = 0;
function upload(bytes, random) {
  const { body, headers } = formOf({ purpose: "user_data" }, "file", "a.bin", noise(random, bytes));
  return {
    path: "/v1/files",
    body,
    headers: { ...headers, "x-gateway-provider": "openai" },
    answer: () => whole({ id: `file-${files++}`, object: "file", bytes, purpose: "user_data", filename: "a.bin" }),
    expected: /a\.bin/,
  };
}

async function download(bytes, random, world) {
  const { path, answer, body, headers } = upload(1, random);
  world.answer = answer;
  const { id } = (await ask(world, "POST", path, { key: "plain", body, headers })).json;
  return {
    method: "GET",
    path: `${path}/${id}/content`,
    answer: binary("application/octet-stream", noise(random, bytes)),
    expected: ANYTHING,
  };
}

// These are the floor of the others.
const routed = { run: ROUTED.run, floor: undefined };

export const rows = [
  row("audio-transcription", 500000, "bytes", transcription),
  row("audio-speech", 500000, "bytes", speech),
  row("image-edit", 500000, "bytes", edit),
  row("image-partial-stream", 600000, "bytes", partialImages),
  row("rerank", 100, "documents", rerank),
  row("moderation", 50000, "bytes", moderation),
  row("completions", 50000, "bytes", completions),
  row("file-upload", 500000, "bytes", upload),
  row("file-download", 500000, "bytes", download),
  row("route-upload", 500000, "bytes", (bytes, random) => ({ body: noise(random, bytes) }), routed),
  row("route-download", 500000, "bytes", speech, routed),
];
