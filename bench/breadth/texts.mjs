// Made-up content for the rows of calls. `random` gives numbers from 0 up to 1.
import { USAGE, chunk, events, whole } from "../../tools/tests/e2e/support/scripted.mjs";

const WORDS =
  "the of a to request value returns when file and is error buffer each that table with for order river".split(" ");

export const times = (count, make) => Array.from({ length: count }, (_, n) => make(n));
export const pick = (random, list) => list[Math.floor(random() * list.length)];
const digits = (random, count) => times(count, () => Math.floor(random() * 10)).join("");
export const words = (random, count) => times(count, () => pick(random, WORDS)).join(" ");

// Lines of `make` up to so many bytes.
export function lines(bytes, make) {
  const all = [];
  for (let size = 0; size < bytes; size += Buffer.byteLength(all.at(-1)) + 1) all.push(make(all.length));
  return all.join("\n");
}

export const prose = (random, bytes) => lines(bytes, () => `${words(random, 14)}.`);
export const chinese = (random, bytes) =>
  lines(bytes, () => String.fromCharCode(...times(30, () => 0x4e00 + random() * 3000)));
export const source = (random, bytes) =>
  lines(bytes, () => `\tif (${pick(random, WORDS)} < ${digits(random, 2)}) print("${words(random, 3)}\\n");`);
export const numbers = (random, bytes) =>
  lines(bytes, () => {
    const time = new Date(1.7e12 + random() * 1e11).toISOString();
    return `${time} ${digits(random, 6)} ${(random() * 1000).toFixed(4)} ${digits(random, 10)} ${digits(random, 3)}`;
  });
export const table = (random, bytes) =>
  `name,email,phone\n${lines(bytes, (n) => `${pick(random, WORDS)},person${n}.${digits(random, 3)}@example.org,+1 415 555 ${digits(random, 4)}`)}`;
export const base64 = (random, bytes) =>
  Buffer.from(times(3072, () => random() * 256))
    .toString("base64")
    .repeat(bytes / 4096);

export const noise = (random, bytes) => Buffer.alloc(bytes).map(() => random() * 256);

// The options of a call that sends `file` as the field `name` of a form.
export function formOf(fields, name, filename, file) {
  const boundary = "boundary-of-the-benchmark-0123456789",
    head = (named) => `--${boundary}\r\nContent-Disposition: form-data; name=${named}\r\n\r\n`;
  const texts = Object.entries(fields).map(([field, value]) => `${head(`"${field}"`)}${value}\r\n`);
  const pieces = [...texts, head(`"${name}"; filename="${filename}"`), file, `\r\n--${boundary}--\r\n`];
  return {
    body: Buffer.concat(pieces.map((piece) => Buffer.from(piece))),
    headers: { "content-type": `multipart/form-data; boundary=${boundary}` },
  };
}

export function toolOf(n, random) {
  const properties = Object.fromEntries(
    times(8, (k) => [`field_${k}`, { type: "string", description: words(random, 20) }]),
  );
  return { name: `tool_${n}`, description: words(random, 60), parameters: { type: "object", properties } };
}

export const user = (content) => ({ role: "user", content });
export const chatOf = (model, messages, more) => JSON.stringify({ model, messages, ...more });

// A body in which each call has another number in the place of NEW, so that nothing of it is remembered.
let serial = 0;
export const fresh = (body) => () => body.replaceAll("NEW", `turn ${serial++}`);

export const piecesOf = (text, bytes) =>
  times(Math.ceil(text.length / bytes), (n) => text.slice(n * bytes, (n + 1) * bytes));

// A stream in OpenAI's dialect.
export const streamOf = (deltas, finish = "stop") => ({
  ...events(),
  pieces: [...deltas.map((delta) => chunk(delta)), { ...chunk({}, finish), usage: USAGE }, "[DONE]"].flatMap(
    (value) => events(value).pieces,
  ),
});

export const vector = (random, dimensions) => times(dimensions, () => Number((random() / 5 - 0.1).toFixed(9)));
export const embeddingsOf = (count, embedding) =>
  whole({
    object: "list",
    data: times(count, (index) => ({ object: "embedding", index, embedding })),
    model: "up",
    usage: USAGE,
  });
