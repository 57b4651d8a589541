// The alert or the command's output for an incident names its subject, its cause and the next step.
// Each text also goes to BUILD/incidents, for a person to read.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { text } from "node:stream/consumers";
import { admin, receiptOf } from "../support/admin.mjs";
import { fetchWhole } from "../support/client.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { headOf, openGateway } from "../support/gateway.mjs";
import { KEY, MASTER_KEY, chat, freePort, run, until } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";

const SECRET = "sk-proj-0123456789wxyz";
const LISTED = { anthropic: ["claude-opus-5-6", "claude-haiku-4-5"], spare: ["gpt-4o-mini", "gpt-6.2-sol"] };
const DENIED =
  "User: arn:aws:iam::123456789012:user/gateway is not authorized to perform: bedrock:InvokeModelWithResponseStream " +
  "on resource: arn:aws:bedrock:eu-west-1:123456789012:inference-profile/eu.anthropic.claude-sonnet-5-5 " +
  "because no identity-based policy allows the bedrock:InvokeModelWithResponseStream action";
const NO_FORM =
  "Model use case details have not been submitted for this account. " +
  "Fill out the Anthropic use case details form before using the model.";
const ANSWER = {
  id: "c",
  choices: [{ index: 0, message: { role: "assistant", content: "Hi" }, finish_reason: "stop" }],
  usage: { prompt_tokens: 1, completion_tokens: 900 },
};
const error = (message, type) => ({ type: "error", error: { type, message } });

// One server is the webhook and all providers, by the first part of the path.
async function startOutside() {
  const alerts = [],
    answers = {},
    paths = [];
  const server = http.createServer(async (request, response) => {
    const body = await text(request),
      [, name] = request.url.split("/");
    const list = { data: (LISTED[name] ?? []).map((id) => ({ id })) };
    const [status, json, headers] = request.method === "GET" ? [200, list] : (answers[name] ?? [200, ANSWER]);
    if (name === "hook") alerts.push(JSON.parse(body));
    paths.push(request.url);
    response.writeHead(status, { "content-type": "application/json", connection: "close", ...headers });
    response.end(JSON.stringify(json));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const close = () => server.close().closeAllConnections();
  return { url: `http://127.0.0.1:${server.address().port}`, alerts, answers, paths, close };
}

async function open(build) {
  const [outside, issuer, deadPort] = await Promise.all([startOutside(), startIssuer(), freePort()]);
  const provider = (name, kind, more = "") =>
    `{ name: ${name}, kind: ${kind}, base_url: "${outside.url}/${name}", credentials: [{ name: main, api_key: ${SECRET}${more} }] }`;
  const settings = `
shards: 1
alerts: { webhook_url: "${outside.url}/hook" }
private_networks: { allow: [127.0.0.1] }
routing: { retries: { pause_ms: 0 } }
providers:
  - ${provider("anthropic", "anthropic")}
  - ${provider("openai", "openai")}
  - ${provider("spare", "openai")}
  - ${provider("other", "openai_compatible")}
  - ${provider("aws", "bedrock", ", region: eu-west-1")}
  - ${provider("mantle", "bedrock_mantle", ", region: eu-west-1")}
  - { name: gpu, kind: openai_compatible, base_url: "http://127.0.0.1:${deadPort}/v1" }
models:
  - { id: "anthropic/*", provider: anthropic }
  - { id: "spare/*", provider: spare }
  - { id: "claude-*", provider: aws, upstream_model: "eu.anthropic.claude-*" }
  - { id: "aws/*", provider: aws }
  - { id: "mantle/*", provider: mantle }
  - { id: gpt-4.1, provider: openai }
  - { id: other, provider: other, price: { input: 0, output: 1000 } }
  - { id: older, provider: other, fallback: [mantle/eu.anthropic.claude-opus-5-6] } # not listed, but known
  - { id: llama, provider: gpu }
keys: [{ name: app, secret: ${KEY} }]
identity:
  issuers:
    - issuer: ${issuer.url}
      audience: tollgate
      keys: [{ claim: groups, value: search, key: app }, { claim: groups, value: shop, key: app }]
      roles: [{ claim: groups, value: platform, role: admin }]
`;
  const world = await openGateway(build, (world) => headOf(world) + settings);
  return Object.assign(world, { outside, issuer, closers: [outside, issuer] });
}

const ask = (world, model, options) => fetchWhole(world, "/v1/chat/completions", chat(model), options);
const heard = ({ outside }, wanted) =>
  until(
    () => outside.alerts.find((alert) => Object.entries(wanted).every(([name, value]) => alert[name] === value)),
    `the alert ${JSON.stringify(wanted)}`,
  );

async function command({ build, base }, args, key = MASTER_KEY) {
  return (await run(`${build}/tollgate`, args, { TOLLGATE_URL: base, TOLLGATE_MASTER_KEY: key })).stdout;
}

async function explain(world, { id }, key) {
  await receiptOf(world, id);
  return command(world, ["explain", id], key);
}

function tells({ build }, incident, said, pattern) {
  fs.mkdirSync(`${build}/incidents`, { recursive: true });
  fs.writeFileSync(`${build}/incidents/${incident}.txt`, said);
  assert.match(said.replace(/\s+/g, " "), pattern);
}

const tests = {
  async "an overloaded provider is down, and the recommended fallback is of the model's class"(world) {
    world.outside.answers.anthropic = [529, error("Overloaded", "overloaded_error")];
    const models = ["anthropic/*", "spare/*", "gpt-4.1"];
    const key = (await admin(world, "POST", "/admin/keys", { name: "agent", models })).json.secret;
    await ask(world, "spare/gpt-4o-mini");
    for (let i = 0; i < 6; i++) await receiptOf(world, (await ask(world, "anthropic/claude-opus-5-6", { key })).id);
    const { text } = await heard(world, { type: "deployment.down", provider: "anthropic" });
    tells(world, "overloaded", text, /anthropic is down \(status 529\).*overloaded.*fallback.*claude-opus-5-6/);
    const { data } = (await admin(world, "GET", "/admin/recommendations")).json;
    assert.deepEqual(
      data.map(({ title }) => title).filter((title) => title.includes("fall back")),
      ["Let anthropic/claude-opus-5-6 fall back on spare/gpt-6.2-sol"],
    );
    await admin(world, "POST", "/admin/deployments/reset", { deployment: "anthropic/main/claude-opus-5-6" });
  },

  async "an account without credit is named as that, with only its listed models"(world) {
    const words = "Your credit balance is too low to access the Anthropic API.";
    world.outside.answers.anthropic = [400, error(words, "invalid_request_error")];
    const first = await ask(world, "anthropic/claude-opus-5-6");
    assert.match((await receiptOf(world, first.id)).error.message, /no credit/);
    for (const call of [first, await ask(world, "anthropic/claude-haiku-4-5")])
      assert.ok((await explain(world, call)).includes(words));
    const alert = await heard(world, { type: "credential.rejected", provider: "anthropic" });
    tells(world, "no-credit", alert.text, /credential main of the provider anthropic.*no credit.*Add credit/);
    assert.deepEqual([alert.count, (await admin(world, "GET", "/admin/status")).json.deployments_down.length], [2, 2]);
    await until(() => world.said().includes("no_credit"), "the cause in the log");
  },

  async "only an admin of the whole gateway gets the provider's words, and no part of the key"(world) {
    world.outside.answers.openai = [401, error(`Incorrect API key provided: sk-proj-****wxyz. (${SECRET})\nHeaders`)];
    const call = await ask(world, "gpt-4.1");
    assert.match(await explain(world, call), /said: "Incorrect API key provided: \[redacted\] \(\[redacted\]\)"/);
    for (const role of ["viewer", "billing", "developer", "admin"]) {
      const { secret } = (await admin(world, "POST", "/admin/tokens", { name: role, role })).json;
      const said = await command(world, ["deployments", "--json"], secret);
      assert.deepEqual([/Replace it/.test(said), /Incorrect/.test(said)], [true, role === "admin"], role);
    }
    const bound = await admin(world, "POST", "/admin/tokens", {
      name: "bound",
      role: "admin",
      workspaces: ["default"],
    });
    const ofBound = await explain(world, call, bound.json.secret);
    const alert = await heard(world, { type: "credential.rejected", provider: "openai" });
    assert.match(ofBound, /upstream_auth_error/);
    assert.doesNotMatch([ofBound, call.text, JSON.stringify(alert), world.said()].join(), /Incorrect|wxyz/);
    tells(world, "wrong-key", alert.text, /provider openai.*401.*revoked\. Replace it/);
  },

  async "words that may quote a prompt are not kept, and long ones are cut"(world) {
    async function kept(status, message) {
      world.outside.answers.other = [status, error(message)];
      await ask(world, "other");
      delete world.outside.answers.other;
      const { last_error } = (
        await admin(world, "POST", "/admin/deployments/reset", { deployment: "other/main/other" })
      ).json;
      assert.equal(last_error.status, status);
      return last_error.provider_message;
    }
    for (const status of [403, 429, 500, 503]) assert.equal(await kept(status, "Blocked: a private word"), null);
    for (const quoted of [": my API key is hush", ' "a private success"', " 'my credit card'"])
      assert.equal(await kept(403, `Blocked${quoted}`), null);
    for (const words of [
      "You don't have access to the model with the specified model ID.",
      "Permission 'aiplatform.endpoints.predict' denied on resource",
      "Project `proj_1` does not have access to model `other`",
    ])
      assert.equal(await kept(403, words), words);
    assert.match(await kept(401, "ü ".repeat(900)), /^(ü ){200,213}\.\.\.$/);
  },

  async "explain tells what Bedrock says of a model that the account may not use yet"(world) {
    world.outside.answers.aws = [404, { message: NO_FORM }, { "x-amzn-errortype": "ResourceNotFoundException" }];
    const said = await explain(world, await ask(world, "claude-opus-5-6"));
    assert.ok(world.outside.paths.some((path) => path.startsWith("/aws/model/eu.anthropic.claude-opus-5-6/")));
    tells(world, "no-form", said, /aws\/main.*Fill out the Anthropic use case details form/);
    assert.doesNotMatch(said, /base_url|Replace/);
    const { deployments_down } = (await admin(world, "GET", "/admin/status")).json;
    assert.deepEqual(
      deployments_down.filter((name) => name.startsWith("aws/")),
      ["aws/main/eu.anthropic.claude-opus-5-6"],
    );
  },

  async "verify names the permission that a cloud misses"(world) {
    world.outside.answers.aws = [403, { message: DENIED }, { "x-amzn-errortype": "AccessDeniedException" }];
    const said = await command(world, ["verify", "claude-sonnet-5-5"]);
    tells(world, "no-permission", said, /Grant it.*allows the bedrock:InvokeModelWithResponseStream action/);
  },

  async "a wildcard at Bedrock offers only names with a vendor, and no profile at Mantle"(world) {
    const ids = (await admin(world, "GET", "/admin/models")).json.data.map(({ id }) => id);
    for (const id of ids.filter((id) => /^(aws|mantle)\//.test(id))) assert.match(id, /^\w+\/(us-gov|\w+)\./);
    assert.deepEqual(
      ["aws/eu.anthropic", "mantle/anthropic", "mantle/eu.anthropic"].map((at) =>
        ids.includes(`${at}.claude-opus-5-6`),
      ),
      [true, true, false],
    );
  },

  async "a server that has stopped"(world) {
    for (let i = 0; i < 5; i++) await ask(world, "llama");
    const { text } = await heard(world, { type: "deployment.down", provider: "gpu" });
    tells(world, "stopped-server", text, /gpu is down \(connection: refused\).*Check that it runs.*llama/);
  },

  async "a 404 suggests only models that the key's list has"(world) {
    const { secret } = (await admin(world, "POST", "/admin/keys", { name: "narrow", models: ["anthropic/*"] })).json;
    const { error } = await ask(world, "claude-opus-6", { key: secret });
    assert.match(error.message, /Near names: "anthropic\/claude-opus-5-6"\. /);
  },

  async "a newcomer and the log learn which groups no rule matches"(world) {
    const key = await world.issuer.token({
      aud: "tollgate",
      sub: "u-7",
      email: "new@example.com",
      groups: ["data", "staff"],
    });
    const { code, text } = await ask(world, "other", { key });
    assert.equal(code, "key_missing");
    tells(world, "no-rule", text, /new@example.com.*\(groups: 'data', 'staff'\).*identity.issuers\[\].keys/);
    await until(() => /no rule gives.*u-7.*'data', 'staff'/.test(world.said()), "the groups in the log");
  },

  async "an owner tries the rules on a person's claims"(world) {
    const test = (groups, iss = world.issuer.url) => admin(world, "POST", "/admin/sign-in/test", { iss, groups });
    assert.deepEqual((await test(["data"])).json, { role_rule: null, key_rule: null });
    assert.deepEqual((await test(["shop", "platform"])).json, { role_rule: 0, key_rule: 1 });
    assert.equal((await test([], "another")).error.param, "iss");
  },

  async "a spent budget, and a key that expires"(world) {
    await admin(world, "PATCH", "/admin/alerts", { workspace: "default", webhook_url: `${world.outside.url}/hook` });
    const expires_at = new Date(Date.now() + 3 * 86400_000).toISOString();
    const made = await admin(world, "POST", "/admin/keys", {
      name: "nightly-report",
      budget: { daily_usd: 5 },
      expires_at,
    });
    await until(async () => (await ask(world, "other", { key: made.json.secret })).status === 402, "the refusal");
    tells(world, "budget", (await heard(world, { type: "budget.exceeded" })).text, /nightly-report.*402.*raise it/);
    tells(world, "expiry", (await heard(world, { type: "key.expiring" })).text, /nightly-report.*401.*expires_at/);
  },

  async "the audit log tells who changed something, and when"(world) {
    const key = await world.issuer.token({
      aud: "tollgate",
      sub: "u-8",
      email: "Ops@example.com",
      groups: ["platform"],
    });
    await fetchWhole(world, "/admin/teams", { id: "audited" }, { key });
    const find = async (query) => (await admin(world, "GET", `/admin/audit?${query}`)).json.data;
    const [record, ...others] = await find("actor=ops%40example");
    const at = encodeURIComponent(record.timestamp);
    assert.deepEqual([record.object, others, await find(`since=${at}`)], ["audited", [], [record]]);
    assert.deepEqual(await find(`until=${at}`), (await find("since=1")).slice(1));
    assert.equal((await admin(world, "GET", "/admin/audit?since=soon")).error.param, "since");
  },

  async "a node that has crashed is named by the others"(world) {
    const config = (node) =>
      `${headOf(node)}shards: 1\nalerts: { webhook_url: "${world.outside.url}/hook" }\n` +
      `providers: [{ name: p, kind: openai_compatible, base_url: "${world.outside.url}/p" }]\nmodels: [{ id: m, provider: p }]\n`;
    const cluster = await openCluster(world.build, { nodes: 3, config, voters: true });
    try {
      await cluster.nodes[2].kill();
      const { text } = await heard(world, { alarm: "voter_dead", node: "n2" });
      tells(world, "dead-node", text, /node n2 reports voter_dead about the node n3\..*Start or repair it/);
    } finally {
      await cluster.close();
    }
  },
};

export const suites = [{ name: "incidents", open, tests }];
