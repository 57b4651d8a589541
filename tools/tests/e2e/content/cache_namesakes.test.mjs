// A workspace that the file declares gets no cache entry of an earlier one with its id.
import assert from "node:assert/strict";
import { KEY, chat } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const YAML = `
providers: [{ name: p, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: [{ api_key: upstream-secret }] }]
models: [{ id: m, provider: p, price: { input: 1, output: 2 } }]
cache: { cache_enabled: true }
`;
const fileOf = (world, id, name) =>
  id
    ? `${world.config}workspaces: [{ id: ${id} }]\nkeys: [{ name: ${name}, secret: ${KEY}-${name}, workspace: ${id} }]\n`
    : world.config;

async function isCached(world, name) {
  await world.answer();
  const { status, text } = await world.ask("/v1/chat/completions", chat("m", { temperature: 0 }), {
    key: `${KEY}-${name}`,
  });
  assert.equal(status, 200, text);
  return world.calls.length === 0;
}

const EDITS = {
  reload: (world, text) => world.gateway.reload(text),
  restart: (world, text) => world.stop().then(() => world.start(text)),
};

const tests = Object.fromEntries(
  Object.entries(EDITS).map(([id, edit]) => [
    `it leaves the file and returns, each at a ${id}`,
    async (world) => {
      const [first, second] = [`${id}-first`, `${id}-second`];
      await edit(world, fileOf(world, id, first));
      assert.deepEqual([await isCached(world, first), await isCached(world, first)], [false, true]);
      await edit(world, fileOf(world));
      await edit(world, fileOf(world, id, second));
      assert.deepEqual([await isCached(world, second), await isCached(world, second)], [false, true]);
      await EDITS.restart(world, fileOf(world, id, second));
      assert.equal(await isCached(world, second), true, "it keeps its own entries");
    },
  ]),
);

export const suites = [{ name: "cache of namesakes", open: (build) => openScripted(build, YAML), tests }];
