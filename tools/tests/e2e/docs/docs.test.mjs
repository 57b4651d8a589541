// The manual against the product: its examples run, and its reference tables agree with the gateway.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import {
  DEMO_KEY,
  DEMO_MASTER_KEY,
  checkMake,
  openSimulators,
  runExamples,
  withDemo,
  withMakeRun,
  wordsOf,
} from "./examples.mjs";
import { IMAGES, PAGES, ROOT, captures, codeSpans, prose, read, rows } from "./pages.mjs";
import { chat, eventually, post } from "../support/harness.mjs";

const IMAGE_BYTES = 100_000;
const fenced = (kind, text) => `\`\`\`${kind}\n${text}\n\`\`\`\n`;

const WRONG_EXAMPLES = [
  [
    fenced("sh", `curl http://127.0.0.1:8080/v1/embeddings -H 'Authorization: Bearer ${DEMO_KEY}' -d '{}'`),
    /status 415/,
  ],
  [fenced("console", '$ curl http://127.0.0.1:8080/readyz\n{"status":"…ok"}'), /but the output is/],
  [fenced("sh", "build/tollgate status --colour"), /exit status 2/],
  [fenced("sh", "make everything"), /no target everything/],
  [fenced("sh", "true"), /unknown command/],
  [fenced("yaml", "routing: { hedges: true }"), /exit status 1/],
  [fenced("yaml", "source: ours\nprovider: []"), /catalog\.yaml.*unknown field/],
  [fenced("js", 'import OpenAI from "openai";'), /must set baseURL/],
  [fenced("python", "print(1)"), /must set base_url/],
  [fenced("python", 'base_url="http://127.0.0.1:8080"\nprint(1)  # prints: 2'), /but the output is/],
  [fenced("ruby", "puts 1"), /unknown kind/],
  ["Text.\n\n    make test\n", /fenced block/],
];

function routes(heading) {
  return rows("docs/reference/api.md", heading).flatMap(([methods, paths, access]) =>
    methods.split(", ").flatMap((method) => codeSpans(paths).map((target) => ({ method, target, access }))),
  );
}

// Ids name nothing and bodies are no objects, so an allowed request changes nothing.
async function errorCodeOf(demo, { method, target }, key) {
  const response = await fetch(demo.base + target.replace(/\{\w+\}/g, "none"), {
    method,
    headers: { authorization: `Bearer ${key}`, "content-type": "application/json" },
    body: method.startsWith("P") ? "[]" : undefined,
  });
  const body = await (/\/(stream|live)$/.test(target) && response.ok ? response.body.cancel() : response.text());
  const code = response.ok ? null : JSON.parse(body).error.code;
  assert.ok(
    code !== "unknown_path" && code !== "method_not_allowed" && response.status !== 401,
    `${method} ${target}: ${code}`,
  );
  return code;
}

async function createSecret(demo, target, fields) {
  return (await (await post(demo, target, { name: "docs", ...fields }, { key: DEMO_MASTER_KEY })).json()).secret;
}

const FIRST_PAGES = ["README.md", "docs/tutorial.md"];

const tests = {
  "the README and then the tutorial, against one `make run`": ({ build }) =>
    withMakeRun(build, async (demo) => {
      for (const page of FIRST_PAGES) await runExamples(demo, page, read(page));
    }),

  ...Object.fromEntries(
    PAGES.filter((page) => ![...FIRST_PAGES, "CHANGELOG.md"].includes(page)).map((page) => [
      `the examples of ${page}`,
      (world) => withDemo(world, (demo) => runExamples(demo, page, read(page))),
    ]),
  ),

  "a wrong example fails": (world) =>
    withDemo(world, async (demo) => {
      for (const [page, error] of WRONG_EXAMPLES) await assert.rejects(runExamples(demo, "example", page), error);
      await assert.rejects(
        runExamples(demo, "example", fenced("sh", `curl ${world.mock.base}/v1/models`)),
        /only the demo/,
      );
    }),

  "the images are small": async () => {
    assert.deepEqual(
      IMAGES.filter((file) => fs.statSync(path.join(ROOT, file)).size > IMAGE_BYTES),
      [],
    );
  },

  "the diagram of the architecture shows the folders that exist": async () => {
    const page = read("docs/internals/architecture.md");
    for (const top of ["tools", "route", "proto"]) {
      const drawn = page.match(new RegExp(`subgraph ${top} .*\\n.*\\n +(.*)`))[1].split(" ~~~ ");
      const folders = fs
        .readdirSync(path.join(ROOT, top), { withFileTypes: true })
        .filter((entry) => entry.isDirectory());
      assert.deepEqual(drawn.sort(), folders.map(({ name }) => name).sort());
    }
  },

  "make targets in the text exist": async () => {
    for (const page of PAGES)
      for (const words of captures(prose(read(page)), /`make ([^`]+)`/g)) checkMake(wordsOf(words));
  },

  "the paths of api.md exist, with their scopes and roles": (world) =>
    withDemo(world, async (demo) => {
      await demo.start();
      for (const route of routes("Client paths")) {
        const scopes = codeSpans(route.access);
        const key = scopes.length ? await createSecret(demo, "/admin/keys", { scopes }) : DEMO_KEY;
        assert.notEqual(await errorCodeOf(demo, route, key), "scope_missing", route.target);
      }
      for (const role of ["owner", "admin", "developer", "billing", "viewer"]) {
        const token = await createSecret(demo, "/admin/tokens", { role });
        for (const route of routes("Admin paths")) {
          const allowed =
            role === "owner" || ["all", "no key needed"].includes(route.access) || route.access.includes(role);
          assert.equal(
            (await errorCodeOf(demo, route, token)) !== "role_missing",
            allowed,
            `${role}: ${route.method} ${route.target}`,
          );
        }
      }
    }),

  "metrics.md has the gateway's log fields": (world) =>
    withDemo(world, async (demo) => {
      const gateway = await demo.start();
      await (await post(demo, "/v1/chat/completions", chat("gpt-4o-mini", { stream: true }), { key: DEMO_KEY })).text();

      const [record] = await eventually(
        () => gateway.child.output().match(/^\{.*"message":"request".*\}$/m),
        "the access record",
      );
      await errorCodeOf(demo, { method: "GET", target: "/admin/status" }, DEMO_MASTER_KEY);
      const [adminRecord] = await eventually(
        () => gateway.child.output().match(/^\{.*"path":"\/admin\/status".*\}$/m),
        "the admin's record",
      );
      const logged = Object.keys({ ...JSON.parse(record), ...JSON.parse(adminRecord) });
      const fields = rows("docs/reference/metrics.md", "Log fields").flatMap(([names]) => codeSpans(names));
      const occasional = [
        "client_certificate",
        "attempts",
        "provider_error",
        "provider_status",
        "cause",
        "endpoint",
        "mcp_method",
        "trace_id",
        "user",
      ];
      assert.deepEqual([...logged, ...occasional].sort(), ["time", "level", "message", ...fields].sort());
    }),
};

export const suites = [{ name: "docs", open: openSimulators, tests }];
