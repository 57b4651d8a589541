// What companies' issuers need: the manual's recipes with tokens of their shapes, people's names, and a client's secret.
import assert from "node:assert/strict";
import fs from "node:fs";
import { admin } from "../support/admin.mjs";
import { issue } from "../support/certificates.mjs";
import { send } from "../support/client.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { KEY, MASTER_KEY, eventually, run } from "../support/harness.mjs";
import { discovery, followRecipe, startIssuer } from "../support/issuers.mjs";
import { RULES, ask, keyId, models, outcome, post, receipt, suite } from "../support/token_world.mjs";

const withIssuer = (world, { keys = [], ...settings } = {}) =>
  world.reload({ identity: { issuers: [{ ...world.first, keys: [...RULES.keys, ...keys], ...settings }] } });
const get = (node, target) => send(node, "GET", target, { key: MASTER_KEY });
const askAs = async (world, claims) => ask(world, await world.issuer.token({ groups: undefined, ...claims }));

const GOOGLE = "CLIENT-ID.apps.googleusercontent.com",
  ADMIN_AT_GOOGLE = "110169484474386276334";
// An engineer of the platform team with their user and name, and somebody whom no rule matches.
const RECIPES = {
  Keycloak: [
    { aud: ["tollgate", "account"], sub: "f81d", email: "ada@example.com", groups: ["/engineering", "/platform"] },
    "ada@example.com",
    { groups: ["/sales/engineering"] },
  ],
  "Entra ID": [
    {
      aud: "CLIENT-ID",
      sub: "pairwise",
      oid: "0c2e",
      preferred_username: "ada@example.com",
      roles: ["engineer", "platform"],
      _claim_names: { groups: "src1" },
    },
    "0c2e",
    { roles: undefined },
  ],
  Okta: [
    { aud: "api://default", sub: "ada@example.com", uid: "00u1", groups: ["Everyone", "engineering", "platform"] },
    "00u1",
    { groups: ["Everyone"] },
  ],
  Google: [
    { aud: GOOGLE, sub: ADMIN_AT_GOOGLE, email: "ada@example.com", hd: "example.com" },
    "ada@example.com",
    { sub: "1", email: "ada@elsewhere.example", hd: undefined },
  ],
  Cognito: [
    {
      aud: "CLIENT-ID",
      sub: "7d8c",
      email: "ada@example.com",
      token_use: "id",
      "cognito:groups": ["engineering", "platform"],
    },
    "7d8c",
    { "cognito:groups": undefined },
  ],
};
const follow = (world, heading) =>
  followRecipe(world, heading, world.issuer.url, {
    sections: models(world.mock),
    edit: (yaml) => yaml.replace(/\$\{\w+\}/, "a-secret"),
  });

const claims = {
  ...Object.fromEntries(
    Object.entries(RECIPES).map(([heading, [ada, user, stranger]]) => [
      `the recipe for ${heading}`,
      async (world) => {
        await follow(world, heading);
        const both = async (key) => [await ask(world, key), await send(world, "GET", "/admin/me", { key })];
        const [call, me] = await both(await world.issuer.token({ groups: undefined, ...ada })),
          written = await receipt(world, call);
        assert.deepEqual(
          [written.key_id, written.user, written.user_name, me.json.role],
          [await keyId(world, "people of engineering"), user, "ada@example.com", "admin"],
        );
        assert.equal(
          (await send(world, "GET", "/v1/me/keys", { key: await world.issuer.token({ groups: undefined, ...ada }) }))
            .json.max,
          3,
        );
        assert.deepEqual(
          (await both(await world.issuer.token({ groups: undefined, ...ada, ...stranger }))).map(outcome),
          ["403 key_missing", "403 role_missing"],
        );
      },
    ]),
  ),

  async "client_id counts only in a token without aud"(world) {
    await withIssuer(world, { keys: [{ key: "staff" }] });
    for (const [aud, client_id, status] of [
      [undefined, "tollgate", 200],
      [undefined, "other", 401],
      ["other", "tollgate", 401],
      [[], "tollgate", 401],
      [null, "tollgate", 401],
      [{ tollgate: true }, undefined, 401],
    ])
      assert.equal((await askAs(world, { aud, client_id })).status, status, JSON.stringify([aud, client_id]));
  },

  async "a refusal and the log name the audience that came"(world) {
    await withIssuer(world);
    const project = `http://127.0.0.1:${world.port}/mcp/tools`,
      long = "x".repeat(128),
      none = "none that can be shown";
    for (const [aud, named] of [
      ["account", "'account'"],
      [["a", 7, "b\nc", "d"], "'a', 'd'"],
      [undefined, none],
      [`${long}x`, none],
      [Array(9).fill(long), `'${long}', '${long}'`],
      [project, `'${project}'`],
    ])
      assert.equal(
        (await askAs(world, { aud })).json.error.message,
        `This token was made for another audience. It names ${named}.`,
      );
    await eventually(() => world.gateway.child.output().includes(`"audience":"'account'"`), "the log names it");
  },

  async "a path may have names with dots, and an object matches by its names"(world) {
    await withIssuer(world, {
      keys: [
        { claim: "kubernetes.io.serviceaccount.name", value: "ci", key: "staff" },
        { claim: "urn:zitadel:iam:org:project:roles", value: "engineer", key: "staff" },
      ],
    });
    const account = (name) => ({ serviceaccount: { name } }),
      roles = (engineer) => ({ "urn:zitadel:iam:org:project:roles": { engineer } });
    for (const [each, status] of [
      [{ "kubernetes.io": account("ci") }, 200],
      [{ "kubernetes.io": account("web") }, 403],
      [{ kubernetes: { "io.serviceaccount": { name: "ci" } } }, 200],
      [{ "kubernetes.io": {}, kubernetes: { io: account("ci") } }, 200],
      [{ "kubernetes.io": account("web"), kubernetes: { io: account("ci") } }, 403],
      [{ "kubernetes.io": "ci" }, 403],
      [roles({ 1234: "example.com" }), 200],
      [roles(true), 200],
      [roles(false), 403],
      [roles(null), 403],
      [roles(undefined), 403],
      [roles({}), 200],
      ...["false", "", 0, []].map((denial) => [roles(denial), 403]),
    ])
      assert.equal((await askAs(world, each)).status, status, JSON.stringify(each));
    assert.match(
      (await askAs(world, { _claim_names: { "kubernetes.io": "src1" } })).json.error.message,
      /left out the claim/,
    );
  },

  async "user_claim makes one person of two subs, and is required"(world) {
    await withIssuer(world, { user_claim: "oid", keys: [{ key: "staff" }] });
    for (const sub of ["one", "two"])
      assert.equal((await receipt(world, await askAs(world, { sub, oid: "0c2e" }))).user, "0c2e");
    for (const oid of [undefined, "", 7, ["0c2e"]])
      assert.equal(outcome(await askAs(world, { oid })), "401 invalid_token");
  },

  async "MCP clients have scopes of their own"(world) {
    const long = "s".repeat(200);
    for (const [settings, scopes, inHeader = scopes?.join(" ")] of [
      [{}, ["openid", "profile", "email"]],
      [{ scopes: ["openid", "llm"] }, ["openid", "llm"]],
      [{ mcp_scopes: ["email", "api://a/use"] }, ["email", "api://a/use"]],
      [{ mcp_scopes: [] }],
      [{ scopes: [] }],
      [{ mcp_scopes: [long, long] }, [long, long], ""],
    ]) {
      await withIssuer(world, settings);
      assert.deepEqual(
        (await get(world, "/.well-known/oauth-protected-resource/mcp/tools")).json.scopes_supported,
        scopes,
      );
      assert.equal(
        (await post(world, "/mcp/tools", {}, null)).headers["www-authenticate"].match(/ scope="(.*)"/)?.[1],
        inHeader || undefined,
      );
    }
  },
};

// The names that each report by user gives to `user`, in JSON and as the end of its line of CSV.
async function namesOf(node, user) {
  const names = [],
    isHers = (row) => [row.user, row.name, row.then].includes(user);
  for (const target of ["spend?by=user", "spend/breakdown?by=user", "spend/breakdown?by=key&then=user"])
    names.push(...(await get(node, `/admin/${target}`)).json.data.filter(isHers).map(({ user_name }) => user_name));
  for (const target of ["spend?by=user", "usage?by=user", "spend/breakdown?by=user&then=key"]) {
    const [head, ...lines] = `${(await get(node, `/admin/${target}&format=csv`)).body}`.split("\r\n");
    assert.match(
      head,
      target.includes("breakdown")
        ? /,user_name,cached_tokens,cache_write_tokens,prompt_cache_miss_usd,unpriced_calls$/
        : /,user_name,unpriced_calls$/,
    );
    names.push(
      ...lines
        .filter((line) => line.includes(`"${user}"`))
        .map((line) => line.match(/,"((?:[^"]|"")*)"(?:(?:,[\d.]+){3})?,0$/)[1].replaceAll('""', '"') || undefined),
    );
  }
  return names;
}

const isNamed = async (node, user, name) => assert.deepEqual(await namesOf(node, user), Array(6).fill(name));
const stored = (node, { id }) =>
  eventually(
    async () => (await get(node, `/admin/receipts/${id}`)).json.request_id && get(node, `/admin/receipts/${id}`),
    "the receipt",
  );

const names = {
  async "reports have a person's latest name, only with name_claim, and after a crash"(world) {
    const nameIn = async (email) =>
      (await stored(world, await ask(world, await world.issuer.token({ email })))).json.user_name;
    assert.equal(await nameIn("ada@example.com"), undefined);
    await isNamed(world, "ada", undefined);
    await withIssuer(world, { name_claim: "email" });
    for (const email of ["ada@example.com", 'Ada "A." Łovelace', "ada@example.com"]) {
      assert.equal(await nameIn(email), email);
      await isNamed(world, "ada", email);
    }
    for (const email of [undefined, "x".repeat(129), "a\nb", 7]) assert.equal(await nameIn(email), undefined);
    assert.match(
      `${(await get(world, "/admin/receipts?format=csv")).body}`,
      /,user_name,upstream_model,external_id,attempts_usd\r\n[^]*,"ada@example.com","mock","",""\r\n/,
    );
    await world.crash();
    await isNamed(world, "ada", "ada@example.com");
  },

  async "a header that names a person in another workspace does not get their name"(world) {
    await withIssuer(world, { name_claim: "email" });
    await stored(world, await ask(world, await world.issuer.token({ sub: "alan", email: "alan@example.com" })));
    const { json: key } = await admin(world, "POST", "/admin/keys", { name: "other", workspace: "metered" });
    await stored(world, await ask(world, key.secret, { headers: { "x-user": "alan" } }));
    const rows = (await get(world, "/admin/spend?by=user")).json.data.filter(({ user }) => user === "alan");
    assert.deepEqual(Object.fromEntries(rows.map((row) => [row.workspace, row.user_name])), {
      default: "alan@example.com",
      metered: undefined,
    });
    assert.deepEqual(
      (await get(world, "/admin/spend/breakdown?by=user&workspace=metered")).json.data.map((row) => [
        row.name,
        row.user_name,
      ]),
      [["alan", undefined]],
    );
    const { stdout } = await run(
      "script",
      ["-qc", `stty cols 120; ${world.build}/tollgate spend --by user`, "/dev/null"], // in a terminal
      { TOLLGATE_URL: `http://127.0.0.1:${world.port}`, TOLLGATE_MASTER_KEY: MASTER_KEY },
    );
    for (const shown of ["default/alan@example.com ", "metered/alan "]) assert.ok(stdout.includes(shown), stdout);
  },

  async "a breakdown finds a person's name, whichever workspace had their first and last call"(world) {
    await withIssuer(world, { name_claim: "email" });
    const { json: key } = await admin(world, "POST", "/admin/keys", { name: "unnamed", workspace: "metered" });
    const callByHeader = async () => stored(world, await ask(world, key.secret, { headers: { "x-user": "grace" } }));
    await callByHeader();
    await stored(world, await ask(world, await world.issuer.token({ sub: "grace", email: "grace@example.com" })));
    await callByHeader();
    const rows = (await get(world, "/admin/spend/breakdown?by=user&user=grace")).json.data;
    assert.deepEqual(
      rows.map((row) => [row.requests, row.user_name]),
      [[3, "grace@example.com"]],
    );
  },

  async "a cluster has one row for a person whose name one node lacks"({ build, issuer }) {
    const config = (node) =>
      Object.entries({
        listen: [{ address: `127.0.0.1:${node.port}` }],
        admin: { master_key: MASTER_KEY },
        data_dir: node.store,
        shards: 1,
        ...models(node.mock),
        identity: {
          issuers: [{ issuer: issuer.url, audience: "tollgate", name_claim: "email", keys: [{ key: "staff" }] }],
        },
        keys: [{ name: "staff" }],
      })
        .map(([name, value]) => `${name}: ${JSON.stringify(value)}\n`)
        .join("");
    await withCluster(build, { nodes: [{}, {}], config }, async ({ nodes }) => {
      const name = 'Ada "A." Łovelace';
      await stored(nodes[0], await ask(nodes[0], await issuer.token()));
      await stored(nodes[1], await ask(nodes[1], await issuer.token({ email: name })));
      for (const node of nodes) await isNamed(node, "ada", name);
      assert.deepEqual(
        (await get(nodes[0], "/admin/spend?by=user")).json.data.map(({ requests }) => requests),
        [2],
      );
    });
  },
};

async function withSecret(world) {
  issue(world.folder, "id", { names: "IP:127.0.0.1" });
  const file = (name) => fs.readFileSync(`${world.folder}/${name}`);
  world.closers.push((world.issuer = await startIssuer({ tls: { cert: file("id.pem"), key: file("id.key") } })));
  world.first = {
    issuer: world.issuer.url,
    tls: { ca: `${world.folder}/issuer.pem` },
    audience: "dashboard",
    client_id: "dashboard",
    client_secret: world.issuer.clientSecret,
    user_prefix: "",
    parameters: { resource: "https://a.example/?b=c" },
    roles: [{ role: "viewer" }],
  };
  return {
    identity: { issuers: [world.first, { issuer: world.other.url, audience: "a", client_id: "public" }] },
    keys: [{ name: "demo", secret: KEY }],
  };
}

const CODE = {
  grant_type: "authorization_code",
  code: "good",
  code_verifier: "a b&c=d",
  redirect_uri: "https://gateway.example/ui/",
};
const redeem = (world, grant, options) =>
  post(world, "/admin/issuers/token", { issuer: world.issuer.url, ...grant }, null, options);

const secret = {
  async "the gateway redeems a code and a refresh token, with nothing else that the browser sends"(world) {
    await discovery(world);
    for (const grant of [CODE, { grant_type: "refresh_token", refresh_token: "good" }]) {
      const { json } = await redeem(world, { ...grant, scope: "more", client_id: "other" });
      assert.deepEqual(Object.keys(json), ["access_token", "id_token", "refresh_token"]);
      assert.deepEqual(world.issuer.grants.at(-1), { ...grant, ...world.first.parameters });
      assert.equal((await send(world, "GET", "/admin/me", { key: json.id_token })).json.role, "viewer");
    }
  },

  async "a wrong request does not reach the issuer"(world) {
    const before = world.issuer.grants.length;
    for (const [param, value] of [
      ["grant_type", "client_credentials"],
      ["issuer", world.other.url],
      ["issuer", 7],
      ["code", ""],
      ["code_verifier", undefined],
      ["redirect_uri", "https://app.example/back"],
    ]) {
      const answer = await redeem(world, { ...CODE, [param]: value });
      assert.deepEqual([outcome(answer), answer.json.error.param], ["400 invalid_value", param]);
    }
    for (const body of ["", "{", "[]"])
      assert.equal(
        (
          await send(world, "POST", "/admin/issuers/token", {
            key: null,
            body,
            headers: { "content-type": "application/json" },
          })
        ).status,
        400,
      );
    assert.equal((await redeem(world, { ...CODE, code: "x".repeat(20000) })).status, 413);
    assert.equal(world.issuer.grants.length, before);
  },

  async "an issuer's refusal or failure is told, and the secret is never shown"(world) {
    const refused = await redeem(world, { ...CODE, code: "used" });
    assert.deepEqual(
      [outcome(refused), refused.json.error.message],
      ["400 grant_refused", "The issuer refused: invalid_grant."],
    );
    for (const answer of [
      (to) => to.writeHead(500).end("{}"),
      (to) => to.end("<html>"),
      (to) => to.end("{}"),
      (to) => to.end(),
      (to) => to.destroy(),
    ]) {
      world.issuer.answer = answer;
      assert.equal(outcome(await redeem(world, CODE)), "503 issuer_unavailable");
    }
    world.issuer.answer = null;
    const shown = await Promise.all(
      ["/admin/issuers", "/admin/config", "/admin/status", "/admin/audit"].map((target) => get(world, target)),
    );
    assert.deepEqual(
      shown[0].json.data.map(({ has_client_secret }) => has_client_secret),
      [true, false],
    );
    for (const text of [...shown.map(({ body }) => `${body}`), world.gateway.child.output()])
      assert.ok(!text.includes("s+cret"), text);
  },

  async "a client may leave, and the configuration may change, while the issuer is asked"(world) {
    const held = [],
      leave = new AbortController();
    world.issuer.answer = (response) =>
      response.req.url === "/token" ? held.push(response) : response.writeHead(500).end();
    const [left, stays] = [redeem(world, CODE, { signal: leave.signal }).catch(() => {}), redeem(world, CODE)];
    await eventually(() => held.length === 2, "both are asked");
    leave.abort();
    await left;
    await world.reload();
    world.issuer.answer = null;
    for (const response of held) response.end('{"access_token":"late"}');
    assert.deepEqual((await stays).json, { access_token: "late" });
  },

  async "an address whose codes keep failing has to pause, and others do not"(world) {
    await eventually(
      async () => (await redeem(world, { ...CODE, code: "used" }, { localAddress: "127.0.0.9" })).code === "locked_out",
      "it has to pause",
      60000,
    );
    assert.equal((await redeem(world, CODE)).status, 200);
  },

  async "what-if takes a configuration whose secret is a variable"(world) {
    const config =
      'admin: { master_key: "${MASTER}" }\nidentity: { issuers: [{ issuer: "https://id.example", audience: a, client_id: a, client_secret: "${SECRET}" }] }';
    const { status, body } = await post(world, "/admin/what-if", { config }, MASTER_KEY);
    assert.equal(status, 200, `${body}`);
  },

  async "a secret needs its client"(world) {
    const file = `${world.folder}/wrong.yaml`;
    fs.writeFileSync(
      file,
      JSON.stringify({
        admin: { master_key: MASTER_KEY },
        identity: { issuers: [{ issuer: "https://id.example", audience: "a", client_secret: "b" }] },
      }),
    );
    assert.match((await run(`${world.build}/tollgate`, ["check", "-c", file])).stdout, /this secret has no client/);
  },
};

export const suites = [
  suite("issuers' claims", claims),
  suite("people's names", names),
  suite("a client's secret", secret, withSecret),
];
