// Runs for providers/identity_sdks.test.mjs in a network namespace that has only loopback.
//
// usage: node identity_sdks.mjs BUILD aws|azure|google|metadata|outage|load
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import readline from "node:readline";
import { openCloud } from "../support/cloud.mjs";
import { temporaryFolder } from "../support/harness.mjs";
import { awsPool, hasOnlyLoopback, oauth2Of, providerOf, role, waysOf, withGateway } from "../support/identities.mjs";

assert.ok(hasOnlyLoopback(), "these requests must not reach a real metadata service");

const TESTS = path.join(import.meta.dirname, "../..");
const [build, part] = process.argv.slice(2),
  folder = temporaryFolder(),
  cloud = await openCloud(folder);
const world = { build, folder, cloud },
  ways = waysOf(cloud, folder);
const wayNamed = (name) => ways.find((way) => way.name === name);

// Headers of HTTP itself and the SDKs' telemetry. The mock has verified those that sign, and `verified` says who signed.
// x-amzn-extended only asks for the account's id, which the gateway does not use.
const NOT_COMPARED =
  /^(host|connection|content-length|accept|accept-encoding|user-agent|x-amz-date|x-amz-security-token|x-amzn-extended|amz-sdk-.*|x-goog-api-client|x-client-.*|x-ms-.*|client-request-id)$/;

function essence({ method, target, query, form, json, headers, verified, status }) {
  const compared = Object.entries(headers).filter(
    ([name]) => !NOT_COMPARED.test(name) && !(verified && name === "authorization"),
  );
  // MSAL's client_info asks for the id of a user, of whom there is none.
  const fields = Object.entries({ ...form, ...json }).filter(
    ([name, value]) => name !== "client_info" && value !== null,
  );
  return {
    method,
    target,
    query,
    verified,
    status,
    fields: Object.fromEntries(fields),
    headers: Object.fromEntries(compared.map(([name, value]) => [name, value.replace("; charset=utf-8", "")])),
  };
}

async function compareWithSdk(source) {
  const python = spawn(`${TESTS}/python`, [`${TESTS}/clients/sign_in.py`], { stdio: ["pipe", "pipe", "inherit"] });
  const lines = readline.createInterface(python.stdout)[Symbol.asyncIterator]();
  for (const { name, identity, env, owner, quotaProject } of ways.filter((way) => way.identity.source === source)) {
    const job = {
      env: { HOME: "/nonexistent", GOOGLE_CLOUD_PROJECT: "project", ...env },
      identity: { ...identity, user_token_uri: `${cloud.url}/token` },
    };
    python.stdin.write(`${JSON.stringify(job)}\n`);
    assert.equal((await lines.next()).value, "done", name);
    const theirs = cloud.asked.splice(0).map(essence);
    await withGateway(world, { providers: [providerOf(cloud, "p", { identity })], env }, async ({ ownerOf }) =>
      assert.equal(await ownerOf("p"), owner, name),
    );
    const ours = cloud.asked.splice(0).map(essence);
    assert.deepEqual({ name, requests: ours }, { name, requests: theirs });
    assert.equal(cloud.calls.at(-1).headers["x-goog-user-project"], quotaProject, name);
  }
  python.stdin.end();
}

// The mock listens at an address that is not loopback's, where the proxy would otherwise be used.
async function checkMetadata() {
  const ADDRESS = "192.0.2.1",
    proxied = [];
  execFileSync("ip", ["address", "add", `${ADDRESS}/32`, "dev", "lo"]);
  const { port } = new URL(cloud.url),
    relay = net.createServer((socket) =>
      socket
        .on("error", () => {})
        .pipe(net.connect(port, "127.0.0.1"))
        .pipe(socket),
    );
  const proxy = net.createServer((socket) =>
    socket.once("data", (head) => proxied.push(String(head)) && socket.destroy()),
  );
  await Promise.all([once(relay.listen(port, ADDRESS), "listening"), once(proxy.listen(0, "127.0.0.1"), "listening")]);
  const moved = (value) => JSON.parse(JSON.stringify(value).replaceAll("127.0.0.1", ADDRESS));
  const more = { proxy: { url: `http://127.0.0.1:${proxy.address().port}` } };

  for (const { name, identity, env, owner } of [
    ...ways.filter((way) => way.identity.metadata),
    wayNamed("azure: App Service"),
  ]) {
    const providers = (metadata) => [providerOf(cloud, "p", { identity: { ...identity, metadata } })];
    cloud.asked = [];
    await withGateway(
      world,
      { providers: providers(false), env: moved(env), more },
      async ({ ownerOf, stateOf, reload }) => {
        if (identity.metadata) {
          assert.match(await ownerOf("p"), /no valid token/, name);
          assert.match((await stateOf("p")).token.error, /or identity\.metadata: true\)$/);
          assert.deepEqual(cloud.asked, []);
          await reload(providers(true));
        }
        assert.equal(await ownerOf("p"), owner, name);
      },
    );
  }
  assert.deepEqual(proxied, []);
  await withGateway(
    world,
    { providers: [providerOf(cloud, "p", { identity: moved(oauth2Of(cloud)) })], more },
    ({ ownerOf }) => ownerOf("p"),
  );
  assert.ok(proxied[0]?.includes(ADDRESS), "another issuer is reached through the proxy");
}

// An instance serves keys past their Expiration while AWS cannot issue new ones. A role's keys do end then.
async function checkOutage() {
  const { identity, env, owner } = wayNamed("aws: an instance");
  cloud.ofInstance = { Expiration: "2020-01-01T00:00:00Z" };
  const pool = { source: "google", metadata: true, credentials_json: awsPool(cloud) };
  const providers = Object.entries({ own: identity, pool, role: { ...identity, role_arn: role("models") } }).map(
    ([name, each]) => providerOf(cloud, name, { identity: each }),
  );
  await withGateway(world, { providers, env }, async ({ ownerOf, stateOf }) => {
    assert.deepEqual(
      [await ownerOf("own"), await ownerOf("pool"), await ownerOf("role")],
      [owner, `${owner} > pool`, `${owner} > models`],
    );
    assert.ok((await stateOf("own")).token.expires_in_s <= 600 && (await stateOf("role")).token.expires_in_s > 600);
  });
  const python = spawn(`${TESTS}/python`, [`${TESTS}/clients/sign_in.py`], { stdio: ["pipe", "pipe", "inherit"] });
  python.stdin.end(`${JSON.stringify({ env: { HOME: "/nonexistent", ...env }, identity })}\n`);
  assert.equal(String(Buffer.concat(await python.stdout.toArray())), "done\n", "botocore takes them too");
}

async function checkLoad() {
  const chosen = [
    "aws: a role on top of web identity",
    "azure: App Service",
    "google: workload identity that impersonates",
  ].map(wayNamed);
  chosen.push({ identity: oauth2Of(cloud), owner: "client" });
  const providers = chosen.map(({ identity }, i) => providerOf(cloud, `p${i}`, { identity }));
  cloud.lifeS = 5;
  await withGateway(
    world,
    { providers, env: Object.assign({}, ...chosen.map(({ env }) => env)) },
    async ({ ownerOf, metricOf, reload }) => {
      let renewed = false;
      const callers = [...chosen.entries(), ...chosen.entries()].map(async ([i, { owner }]) => {
        while (!renewed) assert.equal(await ownerOf(`p${i}`), owner);
      });
      const watcher = async () => {
        while (!renewed) {
          await reload(providers);
          renewed = (await Promise.all(providers.map(({ name }) => metricOf("renewals_total", name)))).every(
            (count) => count >= 5,
          );
          await new Promise((next) => setTimeout(next, 500));
        }
      };
      await Promise.all([...callers, watcher()]);
    },
  );
  assert.deepEqual(
    cloud.calls.filter(({ status }) => status !== 200),
    [],
    "the provider has seen no token that had expired",
  );
  assert.ok(cloud.asked.length < 60, `${cloud.asked.length} requests for tokens`);
  console.log(`${cloud.calls.length} calls, ${cloud.asked.length} requests for tokens`);
}

await ({ metadata: checkMetadata, outage: checkOutage, load: checkLoad }[part] ?? compareWithSdk)(part);
fs.rmSync(folder, { recursive: true });
process.exit(0);
