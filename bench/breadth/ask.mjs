// What rows do with a gateway. Each of these fails unless the gateway did the work, since a refusal is cheap.
import assert from "node:assert/strict";
import { send } from "../../tools/tests/e2e/support/client.mjs";
import { MASTER_KEY, run } from "../../tools/tests/e2e/support/harness.mjs";

// A `body` that is neither text nor bytes goes as JSON. The other options are those of send().
export async function ask(world, method, target, { body, headers, ...options } = {}) {
  const answer = await send(world, method, target, {
    body: typeof body === "object" && !Buffer.isBuffer(body) ? JSON.stringify(body) : body,
    headers: { "content-type": "application/json", ...headers },
    ...options,
  });
  if (answer.status >= 300) assert.fail(`${method} ${target}: ${answer.status} ${answer.text.slice(0, 300)}`);
  return answer;
}

export const admin = (world, method, target, body) => ask(world, method, `/admin${target}`, { body, key: MASTER_KEY });

export async function command(world, ...words) {
  const done = await run(`${world.build}/tollgate`, words, {
    TOLLGATE_URL: world.base,
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  });
  assert.equal(done.code, 0, done.stderr + done.stdout.slice(-500));
  return done;
}

// Calls `each` with the numbers below `count`, several at a time.
export async function inParallel(count, each, clients = 16) {
  let next = 0;
  await Promise.all(
    Array.from({ length: clients }, async () => {
      while (next < count) await each(next++);
    }),
  );
}
