// Batches: each line is checked on its way to the provider, and each result is booked.
import { line, many, openBatchWorld, request, secretOf } from "../../../tools/tests/e2e/support/batch_world.mjs";
import { until } from "../../../tools/tests/e2e/support/harness.mjs";
import { admin, ask } from "../ask.mjs";

const BOUNDARY = "boundary-of-the-benchmark-0123456789";

const batches = ({ build }) => openBatchWorld(build, { batch: "budget: { monthly_usd: 1000000 }" });
const call = (world, method, target, body, headers) =>
  ask(world, method, target, { key: secretOf("batch"), body, headers });

async function upload(world, purpose, content) {
  const part = (name, value) => `--${BOUNDARY}\r\nContent-Disposition: form-data; name=${name}\r\n\r\n${value}\r\n`;
  const form = `${part('"purpose"', purpose)}${part('"file"; filename="lines.jsonl"', content)}--${BOUNDARY}--\r\n`;
  const headers = { "content-type": `multipart/form-data; boundary=${BOUNDARY}`, "x-gateway-provider": "openai" };
  return (await call(world, "POST", "/v1/files", form, headers)).json.id;
}

function input(world, { size, random }) {
  const body = () => ({ messages: [{ role: "user", content: "word ".repeat(1 + random() * 100) }] });
  return {
    content: many(size, (id) => `${JSON.stringify(line(id, body()))}\n`).join(""),
    requests: JSON.stringify({ requests: many(size, (id) => request(id, body())) }),
  };
}

// The batch ends within the measured time, since the gateway may poll before a client sees the end.
const booking = {
  async before(world, batch) {
    batch.file ??= await upload(world, "batch", batch.content);
    const body = { input_file_id: batch.file, endpoint: "/v1/chat/completions", completion_window: "24h" };
    batch.id = (await call(world, "POST", "/v1/batches", body)).json.id;
  },
  async run(world, batch) {
    world.provider.end(batch.id);
    batch.results = (await call(world, "GET", `/v1/batches/${batch.id}`)).json.output_file_id;
    await until(async () => !(await admin(world, "GET", "/budgets")).json.data[0].reserved_usd, "the booking");
  },
};

const common = { scene: batches, size: 5000, unit: "lines", input };
const uploaded = { name: "a plain upload", run: (world, { content }) => upload(world, "assistants", content) };

export const rows = [
  { ...common, name: "batch-check", floor: uploaded, run: (world, { content }) => upload(world, "batch", content) },
  {
    ...common,
    name: "batch-check-anthropic",
    floor: uploaded,
    run: (world, { requests }) =>
      call(world, "POST", "/v1/messages/batches", requests, { "anthropic-version": "2023-06-01" }),
  },
  {
    ...common,
    ...booking,
    name: "batch-book",
    floor: {
      name: "the results' download",
      run: (world, { results }) => call(world, "GET", `/v1/files/${results}/content`),
    },
  },
];
