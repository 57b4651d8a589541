// `tollgate verify` passes what is honest, fails the right check for each fault, and is safe in production.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { text } from "node:stream/consumers";
import { withCluster } from "../support/cluster_world.mjs";
import { KINDS, settingsOf } from "../support/every_kind.mjs";
import { MASTER_KEY, freePort, start, startMock, until } from "../support/harness.mjs";
import { operatorSuite } from "../support/operator.mjs";
import { PROVIDERS, REAL_MODELS, idsOf, openProviders } from "../support/providers.mjs";
import { SECRET, USUAL_CHECKS, WRONG_SECRET, accessTo, command, openHabits, verify } from "../support/verify.mjs";

const mockArgs = ["--obey", "--prompt-cache-seconds", "300"];
const DEAR = { price: { input: 50, cached_input: 5, output: 200 } };

// By model: the one check that must fail, its advice, and further settings.
const FAULTS = {
  uncounted: ["usage", /sent none.*stream_options/],
  boundless: ["usage", /that a budget reserves/],
  uncached: ["cache", /none of 5 calls.*base_url/],
  "losing-one": ["tools", /only one came/],
  "losing-all": ["tools", /none came/],
  sloppy: ["tools", /fit the schema/],
  crashing: ["error", /answered 500/],
  retired: ["stream", /upstream_model/],
  unpriced: ["price", /models\[\].price/, { price: undefined }],
  "wrong-key": ["stream", /wrong\/key0\/wrong-key.*credentials/, { provider: "wrong" }],
  "wrong-reserve": [
    "stream",
    /credentials/,
    { provider: undefined, deployments: [{ provider: "right" }, { provider: "wrong", weight: 0 }] },
  ],
  "wrong-first": [
    "stream",
    /mixed\/key1\/wrong-first.*key0 took over/,
    {
      provider: undefined,
      deployments: [
        { provider: "mixed", credential: "key1" },
        { provider: "mixed", credential: "key0", weight: 0 },
      ],
    },
  ],
};

// By model: the checks that are skipped.
const HABITS = {
  honest: [],
  late: [],
  shy: [],
  limited: [],
  busy: [],
  musing: [],
  novel: [],
  dear: [],
  sequential: ["tools"],
  pondering: ["stream", "tools"],
  rerouted: USUAL_CHECKS,
};

const mapValues = (object, change) =>
  Object.fromEntries(Object.entries(object).map(([name, value]) => [name, change(value)]));
const MODELS = {
  ...mapValues(HABITS, () => ({})),
  ...mapValues(FAULTS, (fault) => fault[2]),
  dear: DEAR,
  paced: {},
  blurting: {},
  greedy: { ...DEAR, upstream_model: "dear+pondering" },
  secretive: { ...DEAR, upstream_model: "dear+uncounted" },
};
const keysOf = async (world) => (await world.admin("GET", "/keys")).json.data;

async function withServer(handle, body) {
  const port = await freePort(),
    server = http.createServer(handle).listen(port, "127.0.0.1");
  await once(server, "listening");
  await body(`http://127.0.0.1:${port}`).finally(() => server.close());
}

function forward(request, response, url) {
  request.pipe(
    http.request(url, { method: request.method, headers: request.headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode, { ...answer.headers, "x-request-id": "of-the-balancer" })),
    ),
  );
}

// Plays a proxy that changes whole requests and responses.
const rewriting =
  (base, { asked = (body) => body, answered = (body) => body }) =>
  async (request, response) => {
    const headers = { ...request.headers },
      body = asked(await text(request));
    delete headers["content-length"];
    const answer = await fetch(base + request.url, { method: request.method, headers, body: body || undefined });
    response
      .writeHead(answer.status, { "content-type": answer.headers.get("content-type") })
      .end(answered(await answer.text()));
  };

async function create(world, list, body) {
  const { status, json } = await world.admin("POST", list, body);
  assert.equal(status, 201, JSON.stringify(json));
  return json;
}

const habits = {
  ...Object.fromEntries(
    Object.entries(FAULTS).map(([model, [check, advice]]) => [
      `the model ${model} fails ${check}`,
      async (world) => {
        const { failed, said, having } = await verify(world, model);
        assert.deepEqual(failed, [check], said);
        assert.match(said, advice);
        for (const { detail } of having("failed")) assert.match(detail, /^Expected .*, but /);
      },
    ]),
  ),

  ...Object.fromEntries(
    Object.entries(HABITS).map(([model, expected]) => [
      `the model ${model} fails nothing`,
      async (world) => {
        Object.assign(world, { prompts: [], billUsd: 0 });
        const { failed, skipped, said, spent_usd } = await verify(world, model);
        assert.deepEqual([failed, skipped], [[], expected], said);
        assert.ok(Math.abs(spent_usd - world.billUsd) < 1e-8, `${spent_usd} USD, and a bill of ${world.billUsd}`);
      },
    ]),
  ),

  async "a check that --max-usd cannot pay for is skipped"(world) {
    const { failed, skipped, said } = await verify(world, "dear", "--max-usd", 0.3);
    assert.deepEqual([failed, skipped], [[], ["cache"]], said);
  },

  async "the provider's bill stays within --max-usd"(world) {
    for (const [model, most] of [
      ["greedy", 1],
      ["greedy", 0.1],
      ["dear", 0.3],
      ["secretive", 0.2],
      ["dear", 0.001],
    ]) {
      world.billUsd = 0;
      const { failed, said, stderr } = await verify(world, model, "--long", "--max-usd", most);
      assert.ok(world.billUsd <= most, `${model}: ${world.billUsd} of ${most} USD`);
      assert.ok(stderr.split("\n")[0].includes(`at most ${most} USD`));
      assert.deepEqual(failed, model === "secretive" ? ["usage"] : [], said);
      assert.match(said, /long skipped .*--max-usd|stream skipped .*--max-usd/);
    }
  },

  async "the report has a table and the reasons, and no output has a secret"(world) {
    const folder = `${world.dataDir}/saved`;
    const { code, stdout, stderr } = await command(world, "novel", "wrong-key", "--long", "--save", folder);
    assert.equal(code, 1);
    assert.match(
      stdout,
      /^MODEL +PROVIDER +STREAM +TOOLS +CACHE +USAGE +PRICE +ERROR +LONG\nnovel +right( +passed){7}\nwrong-key +wrong +failed( +skipped){6}\n/,
    );
    for (const line of [
      /unknown counts.*video_tokens/,
      /input 1 USD, output 4 USD/,
      /10000 tokens.*longest silence/,
      /tollgate explain req_/,
    ])
      assert.match(stdout, line);
    const echo = (request, response) =>
      request.method === "GET"
        ? forward(request, response, world.base + request.url)
        : response
            .writeHead(403, { "set-cookie": SECRET })
            .end(JSON.stringify({ error: { message: request.headers.authorization } }));
    let all = stdout + stderr;
    await withServer(
      echo,
      async (url) => (all += (await command(world, "honest", "--client-url", url, "--save", `${folder}/echo`)).stdout),
    );
    all += (await command(world, "blurting", "--save", `${folder}/stream`)).stdout;
    for (const file of fs.globSync(`${folder}/**/*.txt`)) all += fs.readFileSync(file, "utf8");
    for (const part of ["POST /v1/messages", "data: [DONE]", "--- receipt", "Sorry, [redacted]", "Bearer ****"])
      assert.ok(all.includes(part), part);
    for (const part of [SECRET, WRONG_SECRET, MASTER_KEY, "gw_virt_", "\x1b"]) assert.ok(!all.includes(part), part);
  },

  async "each key expires, tags its receipts and is revoked, also after a signal"(world) {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
      world.prompts = [];
      const { child } = await start(`${world.build}/tollgate`, ["verify", "paced"], {
        ready: /at most/,
        env: accessTo(world),
      });
      await until(() => world.prompts.length, "a call");
      child.kill(signal);
      assert.equal((await child.ended).code, 1);
    }
    await verify(world, "honest");
    const keys = await keysOf(world);
    assert.ok(keys.length >= 4);
    for (const key of keys)
      assert.deepEqual(
        [key.status, key.workspace, Date.parse(key.expires_at) < Date.now() + 7 * 3600e3],
        ["revoked", "company", true],
      );
    for (const { tags } of (await world.admin("GET", "/receipts")).json.data)
      assert.deepEqual(tags, { tollgate: "verify" });
  },

  async "a mistake in the command line makes no key"(world) {
    const before = (await keysOf(world)).length;
    for (const [args, status, message] of [
      [["honest", "typo"], 1, /typo: .*no model/],
      [["--max-usd", "0"], 2, /above 0/],
      [["--max-usd", "much"], 2, /above 0/],
      [["--workspace", "typo"], 1, /workspace/],
      [["--save", world.gateway.file], 1, /cannot be written/],
    ]) {
      const { code, stderr } = await command(world, ...args);
      assert.equal(code, status);
      assert.match(stderr, message);
    }
    assert.equal((await keysOf(world)).length, before);
  },
};

const policies = {
  async "a workspace that requires an end user passes"(world) {
    for (const [id, users, unable] of [
      ["by-header", { header: "X-Person" }, []],
      ["by-body", { from_body: true }, ["gemini.generate_content"]],
    ]) {
      await create(world, "/workspaces", { id, users: { ...users, required: true, budget: { monthly_usd: 5 } } });
      const { passed, failed, having, said } = await verify(world, "honest", "--workspace", id);
      assert.deepEqual(
        [passed, failed, [...new Set(having("skipped").map(({ api }) => api))]],
        [USUAL_CHECKS, [], unable],
        said,
      );
    }
  },

  async "a workspace that masks requests and responses passes"(world) {
    const guardrails = {
      pii_detection_enabled: true,
      pii_action: "mask",
      pii_responses: true,
      pii_custom: [{ name: "ticket", pattern: "TICKET-[0-9]+" }],
    };
    await create(world, "/workspaces", { id: "masked", guardrails });
    assert.equal((await verify(world, "paced", "--workspace", "masked")).said, "");
  },

  "a guardrail service that is down is named as the cause": (world) =>
    withServer(
      (request, response) => response.writeHead(500).end(),
      async (url) => {
        await create(world, "/workspaces", {
          id: "hooked",
          guardrails: { hooks: [{ url, when: "request", on_failure: "close" }] },
        });
        assert.match(
          (await verify(world, "honest", "--workspace", "hooked")).said,
          /stream failed .*Look at guardrails.hooks/,
        );
      },
    ),

  async "an admin's token is enough, and a team's token or a viewer's calls nobody"(world) {
    await create(world, "/teams", { id: "search", workspace: "company" });
    for (const [at, [rights, status]] of [
      [{ role: "admin" }, 0],
      [{ role: "admin", teams: ["search"] }, 1],
      [{ role: "viewer" }, 1],
    ].entries()) {
      const { secret } = await create(world, "/tokens", { name: `token${at}`, ...rights });
      world.prompts = [];
      const { code, stderr } = await command({ ...world, adminKey: secret }, "honest", "--workspace", "company");
      assert.deepEqual(
        [code, /answered 403/.test(stderr), !world.prompts.length],
        [status, !!status, !!status],
        stderr,
      );
    }
  },

  async "an admin's token that ends during the run stops the calls, and is named as the cause"(world) {
    const { id, secret } = await create(world, "/tokens", { name: "brief", role: "admin" });
    let calls = 0;
    const relay = async (request, response) => {
      if (request.method === "POST" && ++calls === 2) await world.admin("DELETE", `/tokens/${id}`);
      forward(request, response, world.base + request.url);
    };
    await withServer(relay, async (url) => {
      const { said, stderr } = await verify(
        { ...world, adminKey: secret },
        "honest",
        "--workspace",
        "company",
        "--client-url",
        url,
      );
      assert.equal(calls, 2);
      assert.match(said, /failed .*401.*--admin-key/);
      assert.match(stderr, /tollgate keys revoke/);
    });
  },

  async "an answer from the gateway's cache fails"(world) {
    const relay = (request, response) => {
      delete request.headers["cache-control"];
      forward(request, response, world.base + request.url);
    };
    await withServer(relay, async (url) => {
      assert.match(
        (await verify(world, "honest", "--workspace", "company", "--client-url", url)).said,
        /cache failed .*gateway's cache.*Cache-Control/,
      );
    });
  },
};

const withMock = (test) => async (world) => {
  const mock = await startMock(world.build, 0, mockArgs);
  await test(world, mock).finally(mock.stop);
};

const installations = {
  "every kind of provider passes": withMock(async (world, mock) => {
    // The simulator has no paths of Bedrock's native APIs.
    const relay = (request, response) =>
      forward(request, response, mock.base + request.url.replace(/^\/mantle(\/anthropic|\/openai)?/, ""));
    await withServer(relay, async (url) => {
      const baseOf = (kind) =>
        ({ bedrock_mantle: `${url}/mantle`, vertex: mock.base })[kind] ?? mock.base + (PROVIDERS[kind]?.base ?? "/v1");
      const rows = KINDS.map((row) => ({
        ...row,
        provider: {
          base_url: baseOf(row.kind),
          timeouts: { connect_ms: 60000 },
          ...(row.kind === "bedrock" && {
            credentials: [
              { access_key_id: "AKIDEXAMPLE", secret_access_key: "mock-secret/key+1", region: "eu-west-1" },
            ],
          }),
        },
        model: { ...row.model, price: { input: 1, cached_input: row.kind === "cohere" ? 1 : 0.1, output: 2 } },
      }));
      await world.start(world.config(settingsOf(rows)));
      const { checks, failed, having, said } = await verify(world);
      assert.deepEqual(
        [failed, having("skipped").map(({ model, check }) => `${model.split("-")[0]} ${check}`)],
        [[], ["cohere cache"]],
        said,
      );
      assert.equal(checks.length, KINDS.length * (4 * 4 + 2));
    });
  }),

  async "models with rules of their own pass, and get their signed reasoning back"({ build }) {
    const world = await openProviders(build, REAL_MODELS, { mockArgs });
    const { checks, failed, skipped, said } = await verify(world, ...idsOf(REAL_MODELS)).finally(world.close);
    assert.deepEqual([failed, skipped], [[], ["cache"]], said);
    for (const { model, api, detail } of checks.filter(
      (each) => each.check === "tools" && /claude|gemini-3|codex/.test(each.model),
    ))
      assert.match(detail, /Two parallel.* so did the reasoning/, `${model} ${api}`);
  },

  "signed reasoning that the provider rejects fails tools in each API": withMock((world, mock) =>
    withServer(
      rewriting(mock.base, { asked: (body) => body.replace(/"signature":"[^"]+"/g, '"signature":"not its own"') }),
      async (url) => {
        await world.start(
          world.config(`providers: [{ name: own, kind: anthropic, base_url: "${url}${PROVIDERS.anthropic.base}", credentials: [{ api_key: ${SECRET} }] }]
models: [{ id: claude-haiku-4-5, provider: own }]`),
        );
        const { failed, said } = await verify(world);
        assert.deepEqual([failed, said.match(/take its signed reasoning back/g)?.length], [["tools"], 4], said);
      },
    ),
  ),

  "where reasoning cannot go back, neither do the ids that depend on it": withMock((world, mock) => {
    const items = [],
      reasoning = {
        type: "response.output_item.done",
        output_index: 0,
        item: { type: "reasoning", id: "rs_1", summary: [] },
      };
    const asked = (body) => {
      items.push(...(JSON.parse(body || "{}").input ?? []));
      return body;
    };
    const answered = (body) =>
      body.replace(`event: ${reasoning.type}\n`, (line) => `${line}data: ${JSON.stringify(reasoning)}\n\n${line}`);
    return withServer(rewriting(mock.base, { asked, answered }), async (url) => {
      await world.start(
        world.config(`providers: [{ name: own, kind: openai, base_url: "${url}/v1", credentials: [{ api_key: ${SECRET} }] }]
models: [{ id: gpt-4o, provider: own }]`),
      );
      assert.equal((await verify(world)).said, "");
      assert.deepEqual(
        items.filter(({ type }) => type === "function_call").map(({ id }) => id),
        [undefined, undefined],
      );
    });
  }),

  "Gemini passes where only the body can name the required user": withMock(async (world, mock) => {
    await world.start(
      world.config(`providers: [{ name: own, kind: gemini, base_url: "${mock.base}", credentials: [{ api_key: ${SECRET} }] }]
models: [{ id: gemini-2.5-flash, provider: own }]
workspaces: [{ id: default, users: { from_body: true, required: true } }]`),
    );
    const { passed, failed, said } = await verify(world);
    assert.deepEqual([passed, failed], [USUAL_CHECKS, []], said);
  }),

  "a tier without a price fails the model that served it, and no other": withMock((world, mock) => {
    const answered = (body) =>
      body.includes("gpt-4o-mini")
        ? body.replace(/"service_tier":"\w+",/g, "").replaceAll('"choices":', '"service_tier":"unheard","choices":')
        : body;
    return withServer(rewriting(mock.base, { answered }), async (url) => {
      await world.start(
        world.config(`providers: [{ name: own, kind: openai, base_url: "${url}/v1", credentials: [{ api_key: ${SECRET} }] }]
models: [{ id: gpt-4o-mini, provider: own }, { id: gpt-4.1, provider: own }]`),
      );
      const { failed, said } = await verify(world, "gpt-4o-mini", "gpt-4.1");
      assert.deepEqual(failed, ["price"], said);
      assert.doesNotMatch(said, /gpt-4\.1/);
    });
  }),

  "a wildcard gets a warning if none of its models is found": (world) =>
    withServer(
      (request, response) =>
        response.writeHead(404).end('{"error":{"code":"DeploymentNotFound","message":"It does not exist."}}'),
      async (url) => {
        await world.start(
          world.config(`providers: [{ name: own, kind: azure, base_url: "${url}/openai/v1", credentials: [{ api_key: ${SECRET} }] }]
models: [{ id: "own/*", provider: own }]`),
        );
        const { said, stderr } = await verify(world);
        assert.match(said, /stream skipped .*tollgate verify MODEL/);
        assert.match(stderr, /warning: nothing failed, but own served no call/);
      },
    ),

  "a wildcard's model that the account lacks gives way to another": withMock(async (world, mock) => {
    let lacking;
    const relay = (request, response) =>
      request.method === "GET" || request.url === (lacking ??= request.url)
        ? response
            .writeHead(404)
            .end(
              '{"error":{"code":404,"message":"models/old is not found for API version v1beta","status":"NOT_FOUND"}}',
            )
        : forward(request, response, mock.base + request.url);
    await withServer(relay, async (url) => {
      await world.start(
        world.config(`providers: [{ name: google, kind: gemini, base_url: "${url}", credentials: [{ api_key: ${SECRET} }] }]
models: [{ id: "google/*", provider: google }]`),
      );
      const { checks, said } = await verify(world);
      assert.equal(said, "");
      assert.ok(!lacking.includes(`${checks[0].model.split("/")[1]}:`));
      assert.match(checks.find(({ check }) => check === "price").detail, /catalog \(.*\d{4}-\d\d-\d\d\)/);
    });
  }),

  "the demo of `make run` passes": withMock(async (world, mock) => {
    const demo = new URL("../../../dist/demo/", import.meta.url).pathname;
    assert.ok(fs.readFileSync(`${demo}run`, "utf8").includes(mockArgs.join(" ")));
    const env = {
      ...accessTo(world),
      TOLLGATE_PORT: world.port,
      TOLLGATE_DATA: world.data,
      OPENAI_BASE_URL: `${mock.base}/v1`,
      OPENAI_API_KEY: SECRET,
    };
    const { child } = await start(`${world.build}/tollgate`, ["run", "-c", `${demo}demo.yaml`], {
      ready: /; ready/,
      env,
    });
    const { stdout } = await command(world).finally(() => child.kill() && child.ended);
    assert.match(stdout, /tollgate reconcile --provider openai[^]* 0 failed, 0 skipped/);
  }),

  async "the built-in demo passes what it can do"(world) {
    const args = [
      "-i",
      `TOLLGATE_MASTER_KEY=${MASTER_KEY}`,
      `${world.build}/tollgate`,
      "run",
      "--no-config",
      "--listen",
      `127.0.0.1:${world.port}`,
      "--data-dir",
      world.data,
    ];
    const { child } = await start("env", args, { ready: /; ready/ });
    const { passed, failed, said } = await verify(world, "--long").finally(() => child.kill() && child.ended);
    assert.deepEqual([passed, failed], [["price", "stream", "usage"], []], said);
  },

  "a separate admin listener needs --client-url, and a test of a model tells of usage and price": withMock(
    async (world, mock) => {
      const address = `127.0.0.1:${await freePort()}`,
        clients = world.base;
      await world.start(
        world.config(
          `providers: [{ name: own, kind: vllm, base_url: "${mock.base}/vllm/v1" }, { name: new, kind: openai, base_url: "${mock.base}/v1", credentials: [{ api_key: ${SECRET} }] }]
models: [{ id: mock, provider: own, price: { input: 0, output: 0 } }]`,
          { admin: `, address: "${address}"` },
        ),
      );
      world.base = `http://${address}`;
      assert.match((await command(world)).stderr, /--client-url/);
      assert.equal((await verify(world, "--client-url", clients)).said, "");
      for (const [provider, upstream_model, catalog_model, ...expected] of [
        ["own", "mock", undefined, true, true],
        ["new", "gpt-4o", undefined, true, true],
        ["new", "mock-no-usage", undefined, false, false],
        ["new", "mock", "gpt-4o", true, true],
      ]) {
        const { json } = await world.ask("POST", "/admin/models/test", { provider, upstream_model, catalog_model });
        assert.deepEqual([json.ok, json.has_usage, json.has_price], [true, ...expected], upstream_model);
      }
    },
  ),

  "three nodes pass behind a balancer that sends each request to the next": ({ build }) =>
    withCluster(build, { nodes: 3, mockArgs }, ({ nodes }) => {
      let turn = 0,
        calls = 0;
      const balance = (request, response) =>
        forward(request, response, nodes[(request.method === "POST" ? calls++ : turn++) % 3].base + request.url);
      return withServer(balance, async (base) => {
        const { passed, said } = await verify({ build, base }, "mock");
        assert.deepEqual([passed, said], [USUAL_CHECKS, ""]);
      });
    }),
};

export const suites = [
  {
    name: "verify",
    open: (build) => openHabits(build, MODELS, "rules: [{ when: { model: rerouted }, use: { model: honest } }]"),
    tests: habits,
  },
  { name: "verify policies", open: (build) => openHabits(build, { paced: {} }), tests: policies },
  operatorSuite("verify installations", installations),
];
