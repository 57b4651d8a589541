// Commands in the folder of a running gateway, from a terminal that has none of its variables.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { KEY, MASTER_KEY, chat, post } from "../support/harness.mjs";
import { chatAnswer } from "../support/own_provider.mjs";
import { userSuite } from "../support/user.mjs";

const file = (user, more = "") => `listen: [{ address: "${user.address}" }]
data_dir: store
admin: { master_key: "\${ITS_KEY}" }
providers: [{ name: demo, kind: openai_compatible, base_url: "\${TOLLGATE_DEMO_URL}" }]
models: [{ id: demo, provider: demo, aliases: [a, b], price: { input: 1000, output: 2000 } }]
keys: [{ name: app, secret: ${KEY} }]\n${more}`;

function serve(user) {
  user.write("tollgate.yaml", file(user));
  return user.serve([], { ITS_KEY: MASTER_KEY });
}

async function withServer(handle, body) {
  const server = http.createServer(handle);
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    await body(`http://127.0.0.1:${server.address().port}`);
  } finally {
    server.closeAllConnections();
    server.close();
  }
}

// A server that notes the keys that it is sent, and answers as a provider with these models.
function withListener(body, models = ["gpt-4o-mini"]) {
  const keys = [];
  return withServer(
    (request, response) => {
      keys.push(request.headers.authorization);
      const answer = request.url.endsWith("/models") ? { data: models.map((id) => ({ id })) } : chatAnswer("Hello");
      request
        .resume()
        .on("end", () => response.setHeader("content-type", "application/json").end(JSON.stringify(answer)));
    },
    (url) => body(url, keys),
  );
}

const screenOf = async (user, words) => (await user.terminal(`tollgate ${words}`, { size: [160, 24] }).ended).screen;

const tests = {
  async "commands find the address, the key and the data directory"(user) {
    const gateway = await serve(user);
    assert.match(gateway.stderr, new RegExp(`serving on ${user.base}.*dashboard is at ${user.base}/ui/`, "s"));
    const id = (await post(user, "/v1/chat/completions", chat("demo"))).headers.get("x-request-id");
    assert.match(
      await user.shell("tollgate health; tollgate spend; tollgate models"),
      /^ready.*\ntotal +1 .*\ndemo +1000 +2000 .* a,b\n$/s,
    );
    assert.equal(
      await user.shell(`tollgate receipts ${id}; tollgate explain ${id}`),
      await user.shell(`tollgate receipts --id ${id}; tollgate explain --receipt ${id}`),
    );
    assert.equal((await user.tollgate(`receipts ${id} --follow`)).code, 2);
    assert.match(
      await user.shell(`tollgate statement $(date -u +%Y-%m); tollgate statement $(date -u -d '1 hour ago' +%Y-%m)`),
      /^workspace,team,requests.*\n"default","",1,/s,
    );
    await user.shell("tollgate backup copy");
    assert.ok(fs.existsSync(user.at("copy")));
    await gateway.stop();
    assert.match((await user.tollgate("status")).stderr, /no key/);
  },

  "the folder's key goes to no other address": (user) =>
    withListener(async (other, keys) => {
      const gateway = await serve(user);
      for (const [words, env] of [
        [`status --url ${other}`],
        ["status", { TOLLGATE_URL: other }],
        [`status --url ${user.base}@${other.slice(7)}`],
      ])
        assert.match((await user.tollgate(words, env)).stderr, /no key/, words);
      user.write("tollgate.yaml", file(user).replace(user.address, other.slice(7)));
      await user.shell(`tollgate status; tollgate status --url ${user.base}/`);
      await user.shell("tollgate reload; tollgate status"); // the new address needs a restart
      assert.deepEqual(keys, []);
      await gateway.stop();
    }),

  async "reload says what has changed, or what is wrong"(user) {
    const gateway = await serve(user);
    user.write("tollgate.yaml", file(user, "teams: [{ id: search }]\n"));
    assert.match(await user.shell("tollgate reload"), /^added teams.*\nReloaded, with 1 change\.\n$/);
    user.write("tollgate.yaml", file(user, "teams: [{ id: search, zzzzz: 1 }]\n"));
    const { code, stderr } = await user.tollgate("reload");
    assert.deepEqual(
      [
        code,
        /"zzzzz" \(expected one of id, display_name, workspace, budget, limits, models, users, people_key, alerts, agents, tags, guardrails, routing\)/.test(
          stderr,
        ),
      ],
      [1, true],
      stderr,
    );
    user.write("tollgate.yaml", file(user, "teams: [{ id: search, zzzzz: 1 }, { id: ads, yyyyy: 1 }]\n"));
    assert.match(
      (await user.tollgate("reload")).stderr,
      /^tollgate: .*not changed:\n\S*tollgate.yaml:\d+:\d+: .*"zzzzz".*\n\S*tollgate.yaml:\d+:\d+: .*"yyyyy".*\n$/,
    );
    await gateway.stop();
  },

  async "update prints what has changed"(user) {
    await serve(user);
    await user.shell("tollgate teams create search; tollgate keys create --name shop --rpm 5 --tag a=1");
    const lines = async (words) => (await screenOf(user, words)).trim().split("\n").sort();
    assert.deepEqual(await lines("keys update shop --rpm 6 --monthly-usd 2.5 --team search --model demo --tag b=2"), [
      "budget.monthly_usd: null -> 2.5",
      "limits.rpm: 5 -> 6",
      'models: ["*"] -> ["demo"]',
      "tags.b: null -> 2",
      "team: null -> search",
    ]);
    assert.deepEqual(await lines("keys update shop --rpm 6"), ["Nothing has changed."]);
    assert.deepEqual(await lines("teams update search --rpm 7"), ["limits.rpm: 0 -> 7"]);
    assert.equal((await lines("teams update absent --rpm 7")).length, 1);
    assert.equal(await user.shell("tollgate keys update shop --rpm 8"), "limits.rpm: 6 -> 8\n");
  },

  async "receipts takes --limit, --team and --tag"(user) {
    await serve(user);
    await user.shell("tollgate teams create search");
    const { secret } = JSON.parse(await user.shell("tollgate keys create --name shop --team search --json"));
    const call = async (key, n) =>
      (
        await post(user, "/v1/chat/completions", chat("demo"), {
          key,
          headers: { "x-gateway-tags": `n=${n},odd=${n % 2}` },
        })
      ).text();
    for (let n = 0; n < 53; n++) await call(n < 4 ? secret : KEY, n);
    const numbers = (text) =>
      text
        .trim()
        .split("\n")
        .map((line) => Number(JSON.parse(line).tags.n));
    const listed = async (words) => numbers(await user.shell(`tollgate receipts --json ${words}`));
    assert.deepEqual(
      [(await listed("")).length, (await listed("--limit 52")).length, (await listed("--limit 5000")).length],
      [50, 52, 53],
    );
    assert.deepEqual(
      [await listed("--since 1h --limit 2"), await listed("--team search"), await listed("--team search --tag odd=1")],
      [
        [52, 51],
        [3, 2, 1, 0],
        [3, 1],
      ],
    );
    const follower = user.spawn("tollgate receipts --json --follow --limit 1 --team search --tag odd=1".split(" "));
    await follower.until(/"n":"3"/);
    for (const [key, n] of [
      [KEY, 55],
      [secret, 56],
      [secret, 57],
    ])
      await call(key, n);
    await follower.until(/"n":"57".*\n/);
    assert.deepEqual(numbers(follower.stdout), [3, 57]);
    for (const words of ["--limit 0", "--limit x", "--limit 1 --format csv"])
      assert.equal((await user.tollgate(`receipts ${words}`)).code, 2, words);
  },

  async "keys and teams are short"(user) {
    const gateway = await serve(user);
    await user.shell(
      "tollgate teams create search --monthly-usd 500 --time-zone Asia/Tokyo; tollgate teams update search --daily-usd 20",
    );
    assert.match(await user.shell("tollgate teams"), /\nsearch +default +20 +- +500\n$/);
    const created = await screenOf(user, "keys create --name shop --team search --weekly-usd 50 --expires 30d");
    const days = (Date.parse(created.match(/^expires_at: (\S+)/m)[1]) - Date.now()) / 86400000;
    assert.ok(
      created.trim().split("\n").length <= 10 && /^secret: gw_virt_/m.test(created) && Math.round(days) === 30,
      created,
    );
    assert.match(await user.shell(created.slice(created.indexOf("curl"))), /Hello from the demo/);
    assert.match(
      await screenOf(user, "keys list"),
      /BUDGET +SPENT +LAST USE +NAME.* 50 weekly +0\.0\d +\d{4}-\d\d-\d\d +shop/s,
    );
    const again = await user.tollgate("keys create --name shop");
    assert.deepEqual(
      [again.code, /another key has this name/.test(again.stderr), /^secret: gw_virt_/m.test(again.stdout)],
      [0, true, true],
    );
    assert.equal((await user.tollgate("keys create --name sho")).stderr, "");
    await gateway.stop();
  },

  async "a name that several keys have is refused with their ids"(user) {
    const gateway = await serve(user),
      ids = [];
    const create = async () => ids.push(JSON.parse(await user.shell("tollgate keys create --name shop --json")).id);
    async function refusal() {
      const { code, stdout, stderr } = await user.tollgate("keys show shop");
      assert.deepEqual([code, stdout], [1, ""]);
      return stderr;
    }
    while (ids.length < 3) await create();
    await user.shell(`tollgate keys revoke ${ids[0]}; tollgate keys create --name shopping`);
    assert.deepEqual((await refusal()).match(/vk_\w+/g)?.sort(), ids.slice(1).sort());
    await user.shell(`tollgate keys revoke ${ids[1]}; tollgate keys revoke shop`);
    assert.deepEqual((await refusal()).match(/vk_\w+/g)?.sort(), ids.toSorted());
    while (ids.length < 13) await create();
    assert.match(await refusal(), /10 keys are called "shop" .*: (vk_\w{26}, ){8}\.\.\.\)\n$/);
    await gateway.stop();
  },

  async "the gateway searches for a key's name"(user) {
    const gateway = await serve(user),
      searches = [];
    const forward = (request, response) => {
      const url = new URL(request.url, user.base);
      if (url.pathname === "/admin/keys") searches.push(url.searchParams.get("search"));
      http.get(url, { headers: request.headers }, (reply) =>
        reply.pipe(response.writeHead(reply.statusCode, reply.headers)),
      );
    };
    await withServer(forward, async (url) => {
      assert.match(
        await user.shell("tollgate keys show app 2>&1", { TOLLGATE_URL: url, TOLLGATE_MASTER_KEY: MASTER_KEY }),
        /^id: vk_/,
      );
    });
    assert.deepEqual(searches, ["app"]);
    await gateway.stop();
  },

  "the first call that is suggested names a model that chats": (user) =>
    withListener(
      async (provider) => {
        const gateway = await user.serve(["--listen", user.address, "--no-config"], {
          OPENAI_API_KEY: "a-key",
          OPENAI_BASE_URL: `${provider}/v1`,
        });
        await gateway.until(/"model":"openai\/unheard-of"/);
        const created = await screenOf(user, "keys create --name shop");
        assert.match(await user.shell(created.slice(created.indexOf("curl"))), /"content":"Hello"/);
        const forEmbeddings = await screenOf(user, "keys create --name index --model text-embedding-3-small");
        assert.match(forEmbeddings, /^secret: /m);
        assert.doesNotMatch(forEmbeddings, /curl|no model matches/);
        await gateway.stop();
      },
      ["text-embedding-3-small", "unheard-of"],
    ),

  "init in a second terminal writes what is served, and the file starts in both": (user) =>
    withListener(async (provider, keys) => {
      const first = { OPENAI_API_KEY: "the-real-key", OPENAI_BASE_URL: `${provider}/v1` };
      const gateway = await user.serve(["--listen", user.address, "--no-config"], first);
      await gateway.until(/tollgate init.*\n/);
      const key = user.read("tollgate-data/app.key");
      const second = {
        OPENAI_API_KEY: key,
        OPENAI_BASE_URL: `${user.base}/v1`,
        TOLLGATE_MASTER_KEY: user.read("tollgate-data/master.key"),
      };
      assert.match(
        await user.shell("tollgate models"),
        /^MODEL.*\nopenai\/gpt-4o-mini .*\n$/,
        "the provider's list, and not the catalog's",
      );
      await user.shell("tollgate init", second);
      assert.doesNotMatch(user.read("tollgate.yaml"), /the-real-key|kind: openai_compatible|gw_virt_/);
      await gateway.stop();
      for (const env of [first, second]) {
        const again = await user.serve([], env);
        assert.equal((await post(user, "/v1/chat/completions", chat("gpt-4o"), { key })).status, 200);
        assert.equal(keys.at(-1), "Bearer the-real-key");
        const secrets = user.read("tollgate.secrets.env");
        user.write("tollgate.secrets.env", secrets.replace("the-real-key", "the-next-key"));
        assert.equal(
          /OPENAI_API_KEY of the secrets file is not in force/.test(await user.shell("tollgate reload 2>&1")),
          env === first,
        );
        await (await post(user, "/v1/chat/completions", chat("gpt-4o"), { key })).text();
        assert.equal(keys.at(-1), env === first ? "Bearer the-real-key" : "Bearer the-next-key");
        user.write("tollgate.secrets.env", secrets);
        await again.stop();
      }
    }),

  "init takes along each key from a variable, in any layout of the stored setup": (user) =>
    withListener(async (provider, keys) => {
      const variables = { A: "key-a", B: "key-b", C: "key with spaces\n", D: "key-d" },
        line = (name, key) => `{ name: ${name}, kind: vllm, base_url: "${provider}/v1", credentials: [{ ${key} }] }`,
        comment = "# Not a key: { api_key: ${UNSET} }";
      fs.mkdirSync(user.at("tollgate-data"));
      user.write(
        "tollgate-data/config.yaml",
        `${comment}
providers: [${line("a", 'api_key: "${A}"')}, ${line("b", 'api_key: "${B}"')},
  ${line("c", "api_key:  '${C}'")}, ${line("d", '"api_key": "${D:-no-key-für-d}"')}, ${line("e", 'api_key: "${A}"')}]
models: [${[..."abcde"].map((name) => `{ id: ${name}, provider: ${name} }`)}]\n`,
      );
      const gateway = await user.serve(["--listen", user.address, "--no-config"], variables);
      await user.shell("tollgate init -o whole.yaml; tollgate init");
      await gateway.stop();
      for (const name of ["whole.yaml", "tollgate.yaml"]) {
        assert.ok(user.read(name).includes(comment));
        assert.doesNotMatch(user.read(name), /key-[abd]|key with/);
        const again = await user.serve(["-c", name]),
          key = user.read("tollgate-data/app.key"),
          sent = [];
        for (const model of "abcde") {
          await (await post(user, "/v1/chat/completions", chat(model), { key })).text();
          sent.push(keys.at(-1).replace("Bearer ", ""));
        }
        assert.deepEqual(sent, ["key-a", "key-b", "key with spaces", "key-d", "key-a"], name);
        await again.stop();
      }
    }),
};

export const suites = [userSuite("the gateway of the folder", tests)];
