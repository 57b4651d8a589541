// The company of the search: its plain configuration, the way in which the tables change that, and its gateways.
// In `settings`, the lists of LISTS are maps by name, so that a change can name the item that it is for.
import assert from "node:assert/strict";
import fs from "node:fs";
import { atNoon } from "../last_release/programs.mjs";
import { send } from "../support/client.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { basicsOf, yamlOf } from "../support/gateway.mjs";
import { KEY, MASTER_KEY, run } from "../support/harness.mjs";
import { nowS, startIssuer } from "../support/issuers.mjs";
import { OPUS, PRICES, startProviders } from "./provider.mjs";

export const PERSON = { sub: "00u1a2b3c4", email: "ada@example.com", email_verified: true };
export const MODELS = {
  opus: `beta/${OPUS}`,
  sonnet: "beta/claude-sonnet-5-5",
  large: "alpha/large",
  small: "alpha/small",
};

// The field that names an item of each list.
const LISTS = {
  providers: "name",
  credentials: "name",
  models: "id",
  workspaces: "id",
  teams: "id",
  keys: "name",
  issuers: "issuer",
  projects: "id",
  endpoints: "slug",
};

export const isMap = (value) => value?.constructor === Object;

// Maps are merged, lists are joined without repeats, and of other values the last one holds.
export function merge(...changes) {
  return changes.reduce((before, after) => {
    if (after === undefined) return before;
    if (Array.isArray(before) && Array.isArray(after)) return [...new Set([...before, ...after])];
    if (!isMap(before) || !isMap(after)) return after;
    const names = Object.keys({ ...before, ...after });
    return Object.fromEntries(names.map((name) => [name, merge(before[name], after[name])]));
  });
}

// The settings in the shape of the configuration file.
export function fileShapeOf(value, name) {
  if (!isMap(value)) return value;
  if (name in LISTS) return Object.entries(value).map(([id, item]) => ({ [LISTS[name]]: id, ...fileShapeOf(item) }));
  return Object.fromEntries(Object.entries(value).map(([field, inner]) => [field, fileShapeOf(inner, field)]));
}

// A credential's key is "PROVIDER.NAME", by which the bill knows it. ORIGIN stands for the providers' server.
export const providerOf = (name, kind, ...credentials) => ({
  [name]: {
    kind,
    base_url: `ORIGIN/${name}/v1`,
    credentials: Object.fromEntries(credentials.map((each) => [each, { api_key: `${name}.${each}` }])),
    timeouts: { connect_ms: 60000 },
  },
});

const modelOf = (id, more) => {
  const [provider, upstream] = id.split("/");
  return { [id]: { provider, price: PRICES[upstream], ...more } };
};

// Each model has one deployment, and no breaker opens, so a call's attempts do not depend on other calls.
export const PLAIN = {
  shards: 1,
  log: { access: false },
  lockout: { failures: 0 },
  http: { keepalive_ms: 600000, overload_delay_ms: 60000 },
  routing: {
    retries: { budget_percent: 100, pause_ms: 0 },
    breaker: { consecutive_failures: 1000000, min_requests: 1000000 },
  },
  providers: merge(
    providerOf("alpha", "openai_compatible", "first", "second"),
    { alpha: { credentials: { first: { models: ["large"] }, second: { models: ["small"] } } } },
    providerOf("beta", "anthropic", "main"),
    providerOf("unused", "openai_compatible", "main"),
  ),
  models: {
    ...modelOf(MODELS.opus, { fallback: [MODELS.sonnet] }),
    ...modelOf(MODELS.sonnet, { fallback: [MODELS.large] }),
    ...modelOf(MODELS.large, { fallback: [MODELS.opus] }),
    ...modelOf(MODELS.small),
  },
  workspaces: { default: {} },
  teams: { web: {} },
  keys: { app: { secret: KEY, team: "web" } },
};

// The file without what differs between runs, such as ports.
export const textOf = (settings) => yamlOf(fileShapeOf(settings));

class Company {
  admin(method, path, body, node = this.nodes[0]) {
    const headers = { "content-type": "application/json" };
    return send(node, method, `/admin${path}`, { key: MASTER_KEY, headers, body: JSON.stringify(body) });
  }

  // Fails unless the gateway agrees.
  async api(method, path, body) {
    const { status, json, text } = await this.admin(method, path, body);
    assert.ok(status < 300, `${method} ${path}: ${status} ${text}`);
    return json ?? text;
  }

  command(...words) {
    return run(`${this.build}/tollgate`, words, { TOLLGATE_URL: this.nodes[0].base, TOLLGATE_MASTER_KEY: MASTER_KEY });
  }

  token(claims) {
    return this.issuer.token({ ...PERSON, exp: nowS() + 365 * 86400, ...claims });
  }

  async agreed() {
    if (this.nodes.length > 1) await this.cluster.converged();
  }

  // Gives each node a file with these settings. Resolves with the first refusal, after which the earlier file is back.
  async reload(settings) {
    const before = this.settings;
    const write = (node) => fs.writeFileSync(node.gateway.file, node.text());
    this.settings = settings;
    for (const node of this.nodes) {
      write(node);
      const { status, error } = await this.admin("POST", "/reload", undefined, node);
      if (status === 200) continue;
      this.settings = before;
      write(node);
      return error.message;
    }
    return null;
  }

  async change(change) {
    assert.equal(await this.reload(merge(this.settings, change)), null);
  }

  async restart() {
    for (const node of this.nodes) {
      await node.stop();
      await node.start();
    }
    if (this.nodes.length > 1) await this.cluster.joined();
  }
}

// `settings.cluster` asks for two nodes. ISSUER stands for the issuer's URL. The clock is far from any budget's midnight.
export async function withCompany(build, settings, body) {
  const [providers, issuer] = await Promise.all([startProviders(), startIssuer()]),
    company = Object.assign(new Company(), { build, settings, providers, issuer });
  const config = (node) =>
    textOf(
      merge(
        basicsOf(node),
        Object.fromEntries(Object.entries(company.settings).filter(([name]) => name !== "cluster")),
      ),
    )
      .replaceAll("ORIGIN", providers.url)
      .replaceAll("ISSUER", issuer.url);
  try {
    const cluster = settings.cluster ?? { enabled: false };
    company.cluster = await openCluster(build, { nodes: cluster.enabled ? 2 : 1, cluster, config, env: atNoon() });
    company.nodes = company.cluster.nodes;
    return await body(company);
  } finally {
    providers.release();
    await company.cluster?.close();
    providers.close();
    await issuer.close();
  }
}
