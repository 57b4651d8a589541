// What a caller without a key gets at a listener on every address, and who may read /metrics there.
import assert from "node:assert/strict";
import path from "node:path";
import { read } from "../docs/pages.mjs";
import { issue } from "../support/certificates.mjs";
import { send } from "../support/client.mjs";
import { KEY, MASTER_KEY, freePort, run } from "../support/harness.mjs";
import { operatorSuite } from "../support/operator.mjs";

const PUBLIC = [
  "GET /healthz",
  "GET /readyz",
  "GET /openapi.json",
  "GET /admin/issuers",
  "GET /oauth/servers/{project}/{server}/client.json",
];
// The routes that the description of the API leaves out.
const UNDESCRIBED = ["GET", "POST", "DELETE"].map((method) => `${method} /mcp/{project}`);
// The dashboard's files, which a build may lack.
const PAGES = ["GET /", "GET /ui", "GET /ui/", "GET /ui/{id}"];
const NAMES = /acme-|upstream-secret/;

const config = ({ port, data }, { more = "", listen = "", admin = "" } = {}) => `
listen: [{ address: "0.0.0.0:${port}" }${listen}]
data_dir: ${data}
admin: { master_key: ${MASTER_KEY}${admin} }
providers: [{ name: acme-cloud, base_url: "http://127.0.0.1:${port}/none", credentials: [{ name: acme-account, api_key: upstream-secret }] }]
keys: [{ name: acme-app, secret: ${KEY} }]
${more}`;
const scrape = async ({ port }, key = null, headers = {}) =>
  (await send({ port }, "GET", "/metrics", { key, headers })).status;
const makeToken = async (world, fields) => (await world.ask("POST", "/admin/tokens", { name: "t", ...fields })).json;

const tests = {
  async "every route refuses a caller without a key, except health checks and public pages"(world) {
    await world.start(config(world));
    const { paths } = (await send(world, "GET", "/openapi.json", { key: null })).json;
    const described = Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
    );
    const served = [];
    assert.ok(described.length > 100 && described.includes("GET /metrics"));
    for (const route of [...described, ...UNDESCRIBED, ...PAGES]) {
      const [method, path] = route.split(" ");
      const { status, text } = await send(world, method, path.replace(/\{\w+\}/g, "x"), {
        key: null,
        headers: { "content-type": "application/json" },
        body: ["GET", "DELETE"].includes(method) ? undefined : "{}",
      });
      assert.doesNotMatch(text, NAMES, route);
      assert.ok(status < 500, `${route}: ${status}`);
      if (status < 400 && !PAGES.includes(route)) served.push(route);
    }
    assert.deepEqual(served.sort(), PUBLIC.toSorted());
  },

  async "/metrics takes the master key and each role's token, but no limited one and no virtual key"(world) {
    await world.start(config(world, { more: "teams: [{ id: red }]" }));
    const { status, error } = await send(world, "GET", "/metrics", { key: null });
    assert.deepEqual([status, /telemetry\.metrics_token/.test(error?.message)], [401, true]);
    assert.deepEqual(
      [await scrape(world, KEY), await scrape(world, "guess"), await scrape(world, MASTER_KEY)],
      [401, 401, 200],
    );
    for (const role of ["owner", "admin", "developer", "billing", "viewer"])
      assert.equal(await scrape(world, (await makeToken(world, { name: role, role })).secret), 200, role);
    for (const [name, ids] of Object.entries({ teams: ["red"], workspaces: ["default"] }))
      assert.equal(await scrape(world, (await makeToken(world, { name, role: "admin", [name]: ids })).secret), 403);
  },

  async "/metrics needs a key at a loopback listener too, since a proxy on the host may add no header"(world) {
    const local = { port: await freePort() };
    await world.start(config(world, { listen: `, { address: "127.0.0.1:${local.port}" }` }));
    assert.deepEqual([await scrape(world), await scrape(local), await scrape(local, MASTER_KEY)], [401, 401, 200]);
  },

  async "beside admin.address, the clients' listener tells nobody whether a guess is the master key"(world) {
    const admin = { port: await freePort() };
    await world.start(config(world, { admin: `, address: "0.0.0.0:${admin.port}"` }));
    assert.deepEqual(
      [await scrape(world, MASTER_KEY), await scrape(admin), await scrape(admin, MASTER_KEY)],
      [401, 401, 200],
    );
  },

  async "commands in the gateway's folder verify the name that its certificate has"(world) {
    for (const name of ["gateway.example.com", "*.example.com"]) {
      issue(world.folder, "server", { names: `DNS:${name}` });
      const tls = `tls: { cert: ${world.folder}/server.pem, key: ${world.folder}/server.key }`;
      await world.start(config(world, { admin: `, address: "127.0.0.1:${await freePort()}", ${tls}` }));
      const keys = (...more) =>
        run("env", ["-C", world.folder, path.resolve(world.build, "tollgate"), "keys", "list", ...more]);
      assert.match((await keys("--ca", "issuer.pem")).stdout, /acme-app/);
      assert.match((await keys()).stderr, /issued by nobody who is trusted/);
    }
  },

  async "metrics_public opens /metrics, unless there is a token"(world) {
    await world.start(config(world, { more: "telemetry: { metrics_public: true }" }));
    assert.deepEqual([await scrape(world), await scrape(world, null, { via: "1.1 proxy" })], [200, 200]);
    assert.match(world.said(), /open: .* at \/metrics/);
    await world.reload(config(world, { more: "telemetry: { metrics_public: true, metrics_token: scraper }" }));
    assert.deepEqual([await scrape(world), await scrape(world, "scraper")], [401, 200]);
  },

  async "the manifests' /metrics takes the secret's token, and without one an admin key"(world) {
    const admin = { port: await freePort() },
      [more] = read("tools/dist/container/kubernetes/single.yaml").match(/(?<=\n {4})telemetry:\n( {6}.*\n)+/),
      text = config(world, { more, admin: `, address: "0.0.0.0:${admin.port}"` });
    await world.start(text, [], { TOLLGATE_METRICS_TOKEN: "scraper" });
    assert.deepEqual([await scrape(admin), await scrape(admin, "scraper")], [401, 200]);
    await world.start(text);
    assert.deepEqual([await scrape(admin), await scrape(admin, MASTER_KEY)], [401, 200]);
  },
};

export const suites = [operatorSuite("strangers", tests)];
