// The manual's recipe for OpenTelemetry's Collector, with an S3 server behind it, and a receiver in the place of Phoenix.
import "./isolation.mjs";
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import zlib from "node:zlib";
import { KEY, freePort, post, start, temporaryFolder, until } from "../e2e/support/harness.mjs";
import { answerModelRoute } from "../e2e/support/model_routes.mjs";
import { openWithProvider } from "../e2e/support/own_provider.mjs";

const S3_KEY = { AWS_ACCESS_KEY_ID: "archive", AWS_SECRET_ACCESS_KEY: "archive-secret" };
const SALES_KEY = "sales-key-for-tests-0123456789";

// The recipe is used as the manual has it, but for Phoenix's address. rclone keeps each bucket as a folder.
async function startCollector(build, folder, phoenixUrl) {
  const manual = fs.readFileSync(`${import.meta.dirname}/../../../docs/monitoring.md`, "utf8"),
    [, recipe] = manual.match(/```yaml collector\n(.*?)```/s),
    s3Address = `127.0.0.1:${await freePort()}`;
  fs.writeFileSync(`${folder}/collector.yaml`, recipe.replace("http://phoenix:6006", phoenixUrl));
  fs.mkdirSync(`${folder}/s3/prompts`, { recursive: true });
  const s3 = await start(
    `${build}/real/rclone/bin/rclone`,
    ["serve", "s3", `${folder}/s3`, "--addr", s3Address, "--auth-key", Object.values(S3_KEY).join()],
    { ready: /Starting s3 server/, env: { HOME: folder } },
  );
  const collector = await start(`${build}/real/collector/collector`, ["--config", `${folder}/collector.yaml`], {
    ready: /Everything is ready/,
    env: { HOME: folder, ...S3_KEY, AWS_ENDPOINT_URL_S3: `http://${s3Address}`, AWS_EC2_METADATA_DISABLED: "true" },
  });
  return [collector.child, s3.child];
}

const valuesOf = ({ attributes }) =>
  Object.fromEntries(attributes.map(({ key, value }) => [key, Object.values(value)[0]]));

// A file that is still being written is left for the next look.
function archivedSpans(folder) {
  return fs.globSync(`${folder}/s3/prompts/**/*.json`).flatMap((file) => {
    try {
      return JSON.parse(fs.readFileSync(file, "utf8"))
        .resourceSpans.flatMap(({ scopeSpans }) => scopeSpans)
        .flatMap(({ spans }) => spans.map(valuesOf));
    } catch {
      return [];
    }
  });
}

async function open(build) {
  const folder = temporaryFolder(),
    exported = [];
  const receiver = http.createServer(async (request, response) => {
    const body = request.pipe(zlib.createGunzip());
    exported.push(Buffer.concat(await body.toArray()).toString("latin1"));
    response.end();
  });
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  const children = await startCollector(build, folder, `http://127.0.0.1:${receiver.address().port}`);
  const world = await openWithProvider(
    build,
    answerModelRoute,
    `models: [{ id: gpt, provider: openai, price: { input: 1, output: 2 } }]
keys: [{ name: app, secret: ${KEY}, team: support }, { name: other, secret: ${SALES_KEY}, team: sales }]
teams: [{ id: support, retention: { store_prompts: true, store_responses: true } }, { id: sales }]
telemetry: { otlp_endpoint: "http://127.0.0.1:4318", otlp_interval_ms: 0, content: true }
`,
  );
  const close = async () => {
    await world.close();
    for (const child of children) child.kill("SIGKILL");
    await Promise.all(children.map(({ ended }) => ended));
    receiver.close().closeAllConnections();
    fs.rmSync(folder, { recursive: true });
  };
  return { ...world, exported: () => exported.join(), archived: () => archivedSpans(folder), close };
}

const tests = {
  async "each team has its project, and the archive has every span, with only the stored prompts"(world) {
    for (const [key, content] of [
      [KEY, "Stored words."],
      [SALES_KEY, "Private words."],
    ]) {
      const body = { model: "gpt", messages: [{ role: "user", content }] };
      assert.match(await (await post(world, "/v1/chat/completions", body, { key })).text(), /Hello/);
    }
    await until(() => world.archived().length === 4, "both spans of both calls in the archive");
    // The Collector's protobuf has an attribute's value before its name.
    for (const team of ["support", "sales"])
      await until(() => world.exported().includes(`${team}\n\x1aopeninference.project.name`), team);
    const stored = world.archived().find((span) => span["gen_ai.input.messages"]);
    assert.match(stored["gen_ai.input.messages"], /Stored words/);
    assert.match(stored["gen_ai.output.messages"], /Hello/);
    assert.doesNotMatch(JSON.stringify(world.archived()) + world.exported(), /Private words/);
  },
};

export const suites = [{ name: "collector", open, tests }];
