// An MCP client of either revision that shows its wire, and a gateway with MCP projects. Each request opens a new connection,
// so that a client's requests reach different shards.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { receiptsTagged } from "./admin.mjs";
import { basicsOf, openGateway, yamlOf } from "./gateway.mjs";
import { MASTER_KEY, eventually } from "./harness.mjs";
import { META, MODERN } from "./mcp_server.mjs";

export const secretOf = (name) => `${name}-key-for-tests-0123456789`;
export const textOf = ({ result, error }) => result?.content[0].text ?? assert.fail(JSON.stringify(error));

// The messages of a response, be it JSON or a stream of events.
async function* messagesOf(response) {
  const isStream = response.headers["content-type"]?.startsWith("text/event-stream");
  let rest = "";
  for await (const piece of response.setEncoding("utf8")) {
    const events = isStream ? (rest + piece).split("\n\n") : [rest + piece];
    rest = events.pop();
    for (const data of events.map((event) => event.match(/^data: (.*)$/m)?.[1])) if (data) yield JSON.parse(data);
  }
  if (rest) yield JSON.parse(rest);
}

export class Client {
  lastId = 0;
  sent = 0;

  // Requests go round `bases`. `answer(method, params)` gives the result for a server's question. An `agent` keeps connections.
  constructor(bases, project, revision, { key = "agent", capabilities = {}, answer, headers, agent = false } = {}) {
    Object.assign(this, { bases: [bases].flat(), project, revision, key, capabilities, answer, headers, agent });
  }

  get isModern() {
    return this.revision === MODERN;
  }

  async connect() {
    if (this.isModern) return this;
    const opened = await this.request("initialize", {
      protocolVersion: this.revision,
      capabilities: this.capabilities,
      clientInfo: { name: "test", version: "1" },
    });
    assert.equal(opened.result?.protocolVersion, this.revision, JSON.stringify(opened.error));
    this.session = opened.headers["mcp-session-id"];
    assert.equal((await this.send({ method: "notifications/initialized" })).status, 202);
    return this;
  }

  // Resolves at the response's head. A header that is undefined is left out.
  async open(body, { method = "POST", headers, signal } = {}) {
    const all = {
      authorization: `Bearer ${secretOf(this.key)}`,
      accept: "application/json, text/event-stream",
      "content-type": "application/json",
      "mcp-protocol-version": this.revision,
      "mcp-session-id": this.session,
      ...this.headers,
      ...headers,
    };
    const request = http.request(`${this.bases[this.sent++ % this.bases.length]}/mcp/${this.project}`, {
      method,
      signal,
      agent: this.agent,
      headers: Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined)),
    });
    request.on("error", () => {}).end(typeof body === "object" ? JSON.stringify({ jsonrpc: "2.0", ...body }) : body);
    const [response] = await once(request, "response");
    return { status: response.statusCode, headers: response.headers, messages: messagesOf(response) };
  }

  // Resolves with the last message's members, and the notifications before it. It answers a server's requests.
  async send(body, options = {}) {
    const { status, headers, messages } = await this.open(body, options),
      notifications = [];
    let last;
    for await (const message of messages) {
      if (!message.method) last = message;
      else if (message.id === undefined) notifications.push(message);
      else await this.respond(message);
      await options.seen?.(message);
    }
    return { status, headers, notifications, ...last };
  }

  async respond({ id, method, params }) {
    const result = await this.answer?.(method, params);
    if (result)
      assert.equal(
        (
          await this.send(
            result instanceof Error ? { id, error: { code: -1, message: result.message } } : { id, result },
          )
        ).status,
        202,
      );
  }

  request(method, params, options) {
    return this.send(...this.#frame(method, params, options));
  }

  #frame(method, params = {}, { id = ++this.lastId, ...options } = {}) {
    if (!this.isModern) return [{ id, method, params }, options];
    const _meta = {
      [`${META}protocolVersion`]: MODERN,
      [`${META}clientCapabilities`]: this.capabilities,
      ...params._meta,
    };
    return [
      { id, method, params: { ...params, _meta } },
      { ...options, headers: { "mcp-method": method, "mcp-name": params.name ?? params.uri, ...options.headers } },
    ];
  }

  // The names or URIs of all pages.
  async list(kind = "tools") {
    const member = kind === "resources/templates" ? "resourceTemplates" : kind,
      names = [];
    let cursor;
    do {
      const { result, error } = await this.request(`${kind}/list`, { cursor });
      assert.ifError(error);
      names.push(...result[member].map((entry) => entry.uri ?? entry.uriTemplate ?? entry.name));
      cursor = result.nextCursor;
    } while (cursor !== undefined);
    return names;
  }

  // Listens for changes of all lists, and for updates of `uris`. `ended` resolves with the last message, unless the stream breaks.
  async listen(uris = []) {
    const leave = new AbortController(),
      { signal } = leave,
      messages = [];
    const notifications = {
      toolsListChanged: true,
      promptsListChanged: true,
      resourcesListChanged: true,
      resourceSubscriptions: uris,
    };
    const opened = await this.open(
      ...(this.isModern
        ? this.#frame("subscriptions/listen", { notifications }, { signal })
        : [undefined, { method: "GET", signal }]),
    );
    const ended = Array.fromAsync(opened.messages, (message) => messages.push(message)).then(() => messages.at(-1));
    const heard = (name) => messages.filter(({ method }) => method === `notifications/${name}`);
    ended.catch(() => {});
    for (const uri of this.isModern ? [] : uris) await this.request("resources/subscribe", { uri });
    return {
      status: opened.status,
      messages,
      ended,
      heard,
      close: () => leave.abort(),
      hears: (name, count = 1) => eventually(() => heard(name)[count - 1], `notification ${count} of ${name}`),
    };
  }

  // The text of a tool's result, or "error: " and the message.
  async say(name, values) {
    const response = await this.call(name, values);
    return response.error ? `error: ${response.error.message}` : textOf(response);
  }

  // Calls a tool, and repeats the call while it requires input.
  async call(name, values = {}, { _meta, ...options } = {}) {
    for (let more = {}; ;) {
      const response = await this.request("tools/call", { name, arguments: values, _meta, ...more }, options);
      if (response.result?.resultType !== "input_required") return response;
      more = { requestState: response.result.requestState, inputResponses: {} };
      for (const [key, { method, params }] of Object.entries(response.result.inputRequests ?? {}))
        more.inputResponses[key] = await this.answer(method, params);
    }
  }
}

const fieldsOf = (project) => (Array.isArray(project) ? { servers: project } : project);

// `keys` are by name. Each of `projects` is its fields or just its servers, where `server` stands for `url`. All have `project`'s fields.
export function mcpConfiguration(port, store, { keys = { agent: {} }, projects, project, ...settings }) {
  return yamlOf({
    ...basicsOf({ port, data: store }),
    shards: 2,
    lockout: { failures: 0 },
    providers: [{ name: "unused", kind: "openai_compatible", base_url: "http://127.0.0.1:1/v1" }],
    models: [{ id: "unused/m", provider: "unused", price: { input: 1, output: 1 } }],
    keys: Object.entries(keys).map(([name, key]) => ({ name, secret: secretOf(name), ...key })),
    projects: Object.entries(projects).map(([id, own]) => ({
      id,
      kind: "mcp",
      ...project,
      ...fieldsOf(own),
      servers: fieldsOf(own).servers.map(({ server, ...fields }) => ({ url: server.url, ...fields })),
    })),
    ...settings,
  });
}

export const closeServers = ({ projects }) =>
  Promise.all(
    [
      ...new Set(
        Object.values(projects)
          .flatMap((own) => fieldsOf(own).servers)
          .map(({ server }) => server),
      ),
    ].map((server) => server.close()),
  );

export async function adminGet(base, target) {
  return (await fetch(base + target, { headers: { authorization: `Bearer ${MASTER_KEY}` } })).json();
}

export async function openMcpGateway(build, settings) {
  const configure = ({ port, data }, changes) => mcpConfiguration(port, data, { ...settings, ...changes });
  const world = await openGateway(build, configure, { after: () => closeServers(settings) }),
    { base } = world;
  return Object.assign(world, {
    connect: (project, revision, options) => new Client(base, project, revision, options).connect(),
    reload: (changes) => world.gateway.reload(configure(world, changes)),
    logged: (part) =>
      world
        .said()
        .split("\n")
        .filter((line) => line.includes(part)),
    metrics: async () =>
      world.gateway.metrics?.() ??
      (await fetch(`${base}/metrics`, { headers: { authorization: `Bearer ${MASTER_KEY}` } })).text(),
    receipts: async (query) => (await adminGet(base, `/admin/receipts?${query}`)).data,
    tagged: (tag, count) => receiptsTagged(world, `test=${tag}`, count),
  });
}
