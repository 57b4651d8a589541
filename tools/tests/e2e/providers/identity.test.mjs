// Credentials that renew themselves, at support/cloud.mjs. No test here sets `metadata`: see identity_sdks.test.mjs.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { AWS_KEYS, CLIENT, NO_IDENTITY, SUBJECT_TOKEN, openCloud } from "../support/cloud.mjs";
import { KEY, eventually, run, temporaryFolder } from "../support/harness.mjs";
import {
  configOf,
  oauth2Of,
  providerOf,
  role,
  serviceAccount,
  withGateway,
  writeFile,
} from "../support/identities.mjs";
import { connect, startRealtimeProvider } from "../support/sockets.mjs";

const NO_TOKEN = /^The gateway has no valid token for the provider/;

async function open(build) {
  const folder = temporaryFolder(),
    cloud = await openCloud(folder);
  cloud.accept("fixed-key", "fixed");
  return {
    build,
    folder,
    cloud,
    close: async () => {
      cloud.close();
      fs.rmSync(folder, { recursive: true });
    },
  };
}

const fresh = (test) => (world) => {
  Object.assign(world.cloud, { lifeS: 3600, asked: [], calls: [], fault: null, gate: null });
  return test(world);
};

// The issuers wait until the result is called.
function closeGate(cloud) {
  const { promise, resolve } = Promise.withResolvers();
  cloud.gate = promise;
  return resolve;
}

const own = (cloud, more) => providerOf(cloud, "own", { identity: oauth2Of(cloud, more) });
const fixed = (cloud) => providerOf(cloud, "fixed", { api_key: "fixed-key" });
const PRICE = { input: 1, output: 1 };
const WITH_FALLBACK = {
  models: [
    { id: "own", provider: "own", price: PRICE },
    { id: "fixed", provider: "fixed", price: PRICE },
    { id: "rescued", provider: "own", upstream_model: "own", fallback: ["fixed"], price: PRICE },
  ],
};

const tests = {
  async "the settings alone give each source what it needs, and each kind takes a token as a bearer"(world) {
    const { cloud, folder } = world,
      key = serviceAccount(cloud),
      token_file = writeFile(folder, "subject", `${SUBJECT_TOKEN}\n`);
    const azure = {
      source: "azure",
      tenant_id: CLIENT.tenant,
      client_id: CLIENT.id,
      scope: "api://x/.default",
      ca: cloud.ca,
    };
    const cases = [
      ["client a b", { identity: oauth2Of(cloud, { scope: "a b", audience: "them" }) }, "anthropic"],
      [
        "client",
        { identity: oauth2Of(cloud, { basic_auth: true, token_url: `${cloud.secureUrl}/oauth/token`, ca: cloud.ca }) },
      ],
      ["secret api://x/.default", { identity: { ...azure, client_secret: CLIENT.secret } }],
      ["federated api://x/.default", { identity: { ...azure, token_file } }],
      ["key one", { identity: { source: "google", scope: "one", credentials_json: key } }],
      ["key two", { identity: { source: "google", scope: "two", credentials_json: JSON.stringify(key, null, 2) } }],
      [
        "key three",
        { identity: { source: "google", scope: "three", credentials_file: writeFile(folder, "key.json", key) } },
      ],
      ["web > pod", { identity: { source: "aws", token_file, role_arn: role("pod") } }],
      [
        "keys > other",
        {
          access_key_id: AWS_KEYS.id,
          secret_access_key: AWS_KEYS.secret,
          identity: { source: "aws", role_arn: role("other") },
        },
      ],
    ];
    const providers = cases.map(([, credential, kind], i) => providerOf(cloud, `p${i}`, credential, kind));
    const env = {
      AZURE_AUTHORITY_HOST: cloud.secureUrl,
      AWS_ENDPOINT_URL_STS: cloud.url,
      AWS_REGION: "eu-north-1",
      GOOGLE_CLOUD_QUOTA_PROJECT: "payer",
    };
    await withGateway(world, { providers, env }, async ({ ownerOf }) => {
      for (const [i, [owner]] of cases.entries()) assert.equal(await ownerOf(`p${i}`), owner);
      assert.deepEqual(
        cloud.calls.map(({ headers }) => headers["x-goog-user-project"]),
        cases.map(([owner]) => (owner.startsWith("key ") ? "payer" : undefined)),
      );
      assert.match(cloud.calls.at(-1).headers.authorization, /\/eu-north-1\/bedrock\//);
      assert.equal(cloud.asked.find(({ form }) => form.scope === "a b").form.audience, "them");
      assert.equal(cloud.asked.length, cases.length);
    });
  },

  async "calls wait for the first token, and a reload keeps it unless the identity changes"(world) {
    const { cloud } = world;
    let openGate = closeGate(cloud);
    await withGateway(
      world,
      { providers: [own(cloud), fixed(cloud)] },
      async ({ base, call, ownerOf, stateOf, reload }) => {
        const leaving = new AbortController(),
          form = new FormData(),
          large = { messages: [{ role: "user", content: "word ".repeat(60000) }] };
        form.set("model", "own");
        form.set("file", new Blob([Buffer.alloc(3000000)]), "a.wav");
        const waiting = [call("own"), call("own", {}, large)],
          left = call("own", { signal: leaving.signal }).catch(() => "left");
        const upload = fetch(`${base}/v1/audio/transcriptions`, {
          method: "POST",
          headers: { authorization: `Bearer ${KEY}` },
          body: form,
        });
        await eventually(async () => (await stateOf("own")).in_flight === 4, "all calls wait");
        leaving.abort();
        await eventually(async () => (await stateOf("own")).in_flight === 3, "one has left");
        assert.deepEqual([await left, await ownerOf("fixed")], ["left", "fixed"]);
        openGate();
        assert.deepEqual(
          (await Promise.all(waiting)).map(({ owner }) => owner),
          ["client", "client"],
        );
        assert.match((await (await upload).json()).text, /^client sent 300\d{4} bytes$/);

        await reload([providerOf(cloud, "twin", { identity: oauth2Of(cloud) }), own(cloud)]);
        assert.deepEqual([await ownerOf("own"), await ownerOf("twin"), cloud.asked.length], ["client", "client", 1]);

        openGate = closeGate(cloud);
        await reload([own(cloud, { scope: "new" })]);
        const next = ownerOf("own");
        await eventually(async () => (await stateOf("own")).in_flight === 1, "the call waits");
        openGate();
        assert.equal(await next, "client new");

        closeGate(cloud); // the gateway stops while it waits for a token
        await reload([own(cloud, { scope: "never" })]);
        await eventually(() => cloud.asked.length === 3, "the request");
      },
    );
  },

  async "a failed renewal keeps the token until it expires, and calls then fail over"(world) {
    const { cloud } = world;
    cloud.lifeS = 2;
    cloud.fault = () => (cloud.asked.length === 2 ? null : { status: 503, body: { error: "temporarily_unavailable" } });
    await withGateway(
      world,
      { providers: [own(cloud), fixed(cloud)], more: WITH_FALLBACK },
      async ({ gateway, call, ownerOf, stateOf, metricOf }) => {
        assert.equal(await ownerOf("own"), "client", "a call outlasts one failure at the start");
        const failing = await eventually(
          () => stateOf("own").then((state) => state.token.error && state),
          "a failed renewal",
        );
        assert.equal(
          failing.token.error,
          "the token endpoint at 127.0.0.1 responded with status 503: temporarily_unavailable",
        );
        assert.equal(await metricOf("renewal_failing", "own"), 1);
        const owner = await ownerOf("own");
        assert.ok(owner === "client" || !(await stateOf("own")).token.valid, owner);

        await eventually(async () => (await stateOf("own")).state === "no_credential", "the end of the token");
        const sent = cloud.calls.length,
          { status, error } = await call("own");
        assert.deepEqual([status, error.code, cloud.calls.length], [502, "upstream_auth_error", sent]);
        assert.match(error.message, NO_TOKEN);
        assert.deepEqual([await ownerOf("rescued"), await metricOf("token_valid", "own")], ["fixed", 0]);
        await eventually(
          () => /a credential could not be renewed.*own\/default.*status 503/.test(gateway.child.output()),
          "the warning",
        );

        Object.assign(cloud, { fault: null, lifeS: 3600 });
        await eventually(async () => (await stateOf("own")).state === "in_use", "a new token", 40000);
        assert.deepEqual(
          [await ownerOf("rescued"), (await stateOf("own")).token.error, await metricOf("renewals_total", "own")],
          ["client", null, 2],
        );
      },
    );
  },

  async "a rejected token is renewed at once, and the call goes on"(world) {
    const { cloud, folder } = world;
    const aws = providerOf(cloud, "aws", {
      identity: { source: "aws", role_arn: role("r"), token_file: writeFile(folder, "subject", SUBJECT_TOKEN) },
    });
    await withGateway(
      world,
      { providers: [own(cloud), aws], env: { AWS_ENDPOINT_URL_STS: cloud.url } },
      async ({ call, ownerOf, stateOf }) => {
        for (const [model, owner] of [
          ["own", "client"],
          ["aws", "web > r"],
        ]) {
          assert.equal(await ownerOf(model), owner);
          cloud.revoke(owner);
          assert.deepEqual(await Promise.all(Array.from({ length: 8 }, () => ownerOf(model))), Array(8).fill(owner));
          assert.equal((await stateOf(model)).state, "in_use");
        }
        assert.equal(cloud.asked.length, 4);
        const { error } = await call("own", {}, { messages: [{ role: "user", content: "[repeat my token]" }] });
        assert.equal(error.message, "You sent [redacted].");
      },
    );
  },

  // That provider takes none of the cloud's tokens. With one attempt, the token is renewed but cannot be tried.
  async "a realtime session whose token is rejected gets the provider's error, with or without a repeat"(world) {
    const realtime = await startRealtimeProvider(),
      providers = [{ ...own(world.cloud), kind: "openai", base_url: `${realtime.url}/v1` }],
      models = [{ id: "voice", provider: "own", upstream_model: "gpt-realtime" }];
    try {
      for (const max_attempts of [1, 2]) {
        const more = { models, routing: { retries: { max_attempts } } };
        await withGateway(world, { providers, more }, async ({ base }) => {
          const { status, error } = await connect(new URL(base), "/v1/realtime?model=voice");
          assert.deepEqual([max_attempts, status, error?.code], [max_attempts, 502, "upstream_error"]);
          assert.match(error.message, /status 401/);
        });
      }
    } finally {
      realtime.close();
    }
  },

  async "a key file follows Kubernetes' swap of links, and a new key ends the rejection of the old one"(world) {
    const { cloud, folder } = world,
      at = (name) => path.join(folder, "secret", name);
    const swap = (version, content) => {
      writeFile(folder, `secret/${version}/key`, content);
      fs.symlinkSync(version, at("..new"));
      fs.renameSync(at("..new"), at("..data"));
    };
    for (const name of ["first", "second", "third"]) cloud.accept(`${name}-key`, name);
    swap("..1", "first-key\n");
    fs.symlinkSync("..data/key", at("key"));
    const more = { ...WITH_FALLBACK, routing: { retries: { max_attempts: 2 }, breaker: { open_ms: 300000 } } };
    const providers = [providerOf(cloud, "own", { api_key_file: at("key") }, "azure"), fixed(cloud)];
    await withGateway(world, { providers, more }, async ({ ownerOf, stateOf }) => {
      assert.deepEqual([await ownerOf("own"), cloud.calls[0].headers["api-key"]], ["first", "first-key"]);
      swap("..2", "");
      assert.match(
        await eventually(async () => (await stateOf("own")).token.error, "the empty file is seen"),
        /^api_key_file .*key is empty$/,
      );
      assert.equal(await ownerOf("own"), "first");

      swap("..3", "\ufeffsecond-key\r\n");
      cloud.revoke("first");
      assert.equal(await ownerOf("own"), "second");

      cloud.revoke("second");
      await eventually(async () => {
        assert.equal(await ownerOf("rescued"), "fixed");
        return (await stateOf("own")).state === "no_credential";
      }, "the rejection");
      swap("..4", "third-key");
      await eventually(async () => (await ownerOf("rescued")) === "third", "the new key");
    });
  },

  async "a cached response outlasts its token, wildcards list with one, and a connection has none"(world) {
    const { cloud } = world,
      more = { cache: { cache_enabled: true }, models: [{ id: "own/*", provider: "own", price: PRICE }] };
    await withGateway(world, { providers: [own(cloud)], more }, async ({ admin, call }) => {
      const ask = (seed) => call("own/listed-model", {}, { temperature: 0, seed });
      assert.match(await admin("/admin/models"), /own\/listed-model/);
      assert.equal((await ask(1)).owner, "client");
      cloud.revoke("client");
      assert.equal((await ask(2)).owner, "client");
      const sent = cloud.calls.length;
      assert.deepEqual([(await ask(1)).owner, cloud.calls.length], ["client", sent]);

      const connect = async (fields) =>
        JSON.parse(await admin("/admin/connections", { name: "mine", provider: "own", ...fields }));
      for (const fields of [{ api_key_file: "/etc/hostname" }, { identity: oauth2Of(cloud) }])
        assert.match(
          (await connect({ api_key: "fixed-key", ...fields })).error.message,
          new RegExp(Object.keys(fields)[0]),
        );
      const { id } = await connect({ api_key: "fixed-key" });
      assert.equal(JSON.parse(await admin(`/admin/connections/${id}/test`, {})).ok, true);
      assert.equal(cloud.calls.at(-1).headers.authorization, "Bearer fixed-key");
    });
  },

  async "check names what is missing, and asks nobody"({ build, cloud, folder }) {
    const env = {
      ...NO_IDENTITY,
      AWS_CONFIG_FILE: writeFile(folder, "config", "[default]\ncredential_process = /bin/false\n"),
    };
    const providers = [
      own(cloud),
      providerOf(cloud, "file", { api_key_file: "/nonexistent/key" }),
      providerOf(cloud, "aws", { identity: { source: "aws" } }),
      providerOf(cloud, "misplaced", { api_key_file: "sk-a-key-and-no-path" }),
      providerOf(cloud, "plain", { identity: oauth2Of(cloud, { token_url: "http://issuer.invalid/token" }) }),
    ];
    const { code, stdout, stderr } = await run(
      `${build}/tollgate`,
      ["check", "-c", writeFile(folder, "check.yaml", configOf({ port: 1, folder }, providers))],
      env,
    );
    assert.equal(code, 0, stdout);
    assert.deepEqual(stderr.match(/credential \S+\/default .*/g), [
      "credential file/default cannot be used here: api_key_file /nonexistent/key cannot be read: No such file or directory",
      "credential aws/default cannot be used here: the AWS profile default has credential_process, which the gateway does not support",
      "credential misplaced/default cannot be used here: api_key_file cannot be read: No such file or directory",
      "credential plain/default signs in without TLS: its secrets travel in clear text (use https for the token endpoint)",
    ]);
    assert.deepEqual(cloud.asked, []);
  },

  async "an incomplete identity is an error, and a wildcard does not sign in with it"({ build, cloud, folder }) {
    const more = { models: [{ id: "own/*", provider: "own", price: PRICE }] };
    for (const basic_auth of [true, false]) {
      const file = writeFile(
        folder,
        "incomplete.yaml",
        configOf({ port: 1, folder }, [own(cloud, { basic_auth, client_secret: undefined })], more),
      );
      const { code, stdout, stderr } = await run(`${build}/tollgate`, ["run", "-c", file], NO_IDENTITY);
      assert.deepEqual([code, cloud.asked], [1, []]);
      assert.match(stdout + stderr, /"client_secret" is missing/);
    }
  },
};

export const suites = [
  {
    name: "identity",
    open,
    tests: Object.fromEntries(Object.entries(tests).map(([name, test]) => [name, fresh(test)])),
  },
];
