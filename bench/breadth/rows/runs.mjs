// Agents' runs, of which a company has hundreds of thousands.
import { chat, startMock } from "../../../tools/tests/e2e/support/harness.mjs";
import { headOf, openGateway } from "../../../tools/tests/e2e/support/gateway.mjs";
import { admin, ask, command, inParallel } from "../ask.mjs";
import { randomOf } from "../measure.mjs";

const PEOPLE = 500;

// Each call is a run of its own. They are real calls, so that any release can be measured.
async function runs({ build, size, seed }) {
  const mock = await startMock(build),
    random = randomOf(seed);
  const configure = (world) => `${headOf(world)}shards: 1
log: { access: false }
http: { overload_delay_ms: 86400000 }
providers: [{ name: mock, kind: openai_compatible, base_url: "${mock.base}/v1", credentials: [{ api_key: upstream-secret }] }]
models: [{ id: mock, provider: mock, price: { input: 3, output: 15 } }]
keys: ${JSON.stringify(Array.from({ length: PEOPLE }, (_, n) => ({ name: `person-${n}`, secret: `secret-${n}` })))}
`;
  const world = await openGateway(build, configure, { after: mock.stop });
  await inParallel(size, (n) =>
    ask(world, "POST", "/v1/chat/completions", {
      key: `secret-${n % PEOPLE}`,
      headers: { "x-gateway-run": `${random().toFixed(24).slice(2)}-${n}` },
      body: chat("mock", {
        user: `person-${n % PEOPLE}`,
        messages: [{ role: "user", content: "word ".repeat(1 + random() * 200) }],
      }),
    }),
  );
  return world;
}
runs.isShared = true;

const exported = (world) => admin(world, "GET", "/spend?by=run&format=csv");
const common = { scene: runs, size: 8000, unit: "runs", floor: { name: "their CSV export", run: exported } };

export const rows = [
  { ...common, name: "runs-page", target: 2, run: (world) => admin(world, "GET", "/runs") },
  { ...common, name: "runs-command", run: (world) => command(world, "runs") },
  { ...common, name: "runs-spend-command", target: 3, run: (world) => command(world, "spend", "--by", "run") },
];
