// OpenAI (/openai/v1) and Anthropic (/anthropic/v1) as organisations that keep their own bill, and report it to an admin key.
// clients/reports.py holds its reports against the SDKs' types.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { ownClock } from "../../faults/host.mjs";
import { headOf, openGateway } from "./gateway.mjs";
import { KEY, MASTER_KEY, chat, eventually, post, run } from "./harness.mjs";
import { chatAnswer } from "./own_provider.mjs";

export const ADMIN_KEYS = {
  OPENAI_ADMIN_KEY: "sk-admin-hush-of-openai",
  ANTHROPIC_ADMIN_KEY: "sk-ant-admin-hush-of-anthropic",
};
const DAY_MS = 86_400_000,
  DATED = { "gpt-4o": "gpt-4o-2024-08-06", "gpt-4": "gpt-4-0613", "claude-sonnet-4-0": "claude-sonnet-4-20250514" };
// In nano-USD for a token, which is PRICE in USD for a million.
const RATES = { input: 2500, cached: 1250, written: 3125, output: 10_000 };
export const PRICE = "price: { input: 2.5, cached_input: 1.25, cache_write: 3.125, output: 10 }";

const sum = (entries, name) => entries.reduce((total, entry) => total + entry[name], 0);
const need = (condition, status, message) => {
  if (!condition) throw Object.assign(new Error(message), { status });
};
const iso = (ms) => new Date(ms).toISOString().replace(".000", "");

const FORMS = {
  openai: {
    admits: (headers) => headers.authorization === `Bearer ${ADMIN_KEYS.OPENAI_ADMIN_KEY}`,
    range: ["start_time", "end_time"],
    toMs: (text) => (/^\d+$/.test(text) ? text * 1000 : NaN),
    bucket: (ms, results) => ({ object: "bucket", start_time: ms / 1000, end_time: (ms + DAY_MS) / 1000, results }),
    page: { object: "page" },
    "/organization/usage/completions": {
      limit: 31,
      filter: "project_ids[]",
      groups: ["model", "project_id"],
      has: ({ embeds }) => !embeds,
      result: (all) => ({
        object: "organization.usage.completions.result",
        num_model_requests: all.length,
        input_tokens: sum(all, "input") + sum(all, "cached"),
        input_cached_tokens: sum(all, "cached"),
        output_tokens: sum(all, "output"),
      }),
    },
    "/organization/costs": {
      limit: 180,
      filter: "project_ids[]",
      groups: ["project_id"],
      has: () => true,
      // A sum of floats, as in 0.30000000000000004.
      result: (all) => ({
        object: "organization.costs.result",
        amount: { value: all.reduce((usd, { nusd }) => usd + nusd / 1e9, 0), currency: "usd" },
      }),
    },
  },
  anthropic: {
    admits: (headers) =>
      headers["x-api-key"] === ADMIN_KEYS.ANTHROPIC_ADMIN_KEY && headers["anthropic-version"] === "2023-06-01",
    range: ["starting_at", "ending_at"],
    toMs: (text) => (/T.*Z$/.test(text) ? Date.parse(text) : NaN),
    bucket: (ms, results) => ({ starting_at: iso(ms), ending_at: iso(ms + DAY_MS), results }),
    "/organizations/usage_report/messages": {
      limit: 31,
      filter: "workspace_ids[]",
      groups: ["model", "workspace_id"],
      has: () => true,
      result: (all) => ({
        uncached_input_tokens: sum(all, "input"),
        cache_read_input_tokens: sum(all, "cached"),
        output_tokens: sum(all, "output"),
        cache_creation: {
          ephemeral_5m_input_tokens: sum(all, "written"),
          ephemeral_1h_input_tokens: sum(all, "writtenLong"),
        },
        server_tool_use: { web_search_requests: 0 },
      }),
    },
    "/organizations/cost_report": {
      limit: 31,
      groups: ["workspace_id"],
      has: () => true,
      result: (all) => ({ amount: (sum(all, "nusd") / 1e7).toFixed(7), currency: "USD" }),
    },
  },
};

function report(bill, kind, path, query) {
  const form = FORMS[kind],
    { limit, filter, groups, has, result } = form[path];
  const [startMs, endMs] = form.range.map((name) => form.toMs(query.get(name))),
    by = query.getAll("group_by[]"),
    size = Number(query.get("limit") ?? 7);
  for (const name of query.keys())
    need(
      [...form.range, "bucket_width", "limit", "page", "group_by[]", filter].includes(name),
      400,
      `Unknown parameter: ${name}`,
    );
  need(
    startMs < endMs && size <= limit && by.every((name) => groups.includes(name)),
    400,
    "Invalid range, limit or group_by",
  );
  const cursor = query.get("page")?.match(/^page_\+\/&(\d+)==$/);
  need(cursor || !query.has("page"), 400, "Invalid page");
  const valueOf = (entry, name) => (by.includes(name) ? entry[name === "model" ? name : "part"] : null);
  const wanted = bill.filter(
    (entry) => entry.kind === kind && has(entry) && (!query.has(filter) || query.getAll(filter).includes(entry.part)),
  );
  const data = [];
  let ms = cursor ? Number(cursor[1]) : startMs;
  for (; data.length < size && ms + DAY_MS <= endMs; ms += DAY_MS) {
    const grouped = Map.groupBy(
      wanted.filter(({ day }) => iso(ms).startsWith(day)),
      (entry) => groups.map((name) => valueOf(entry, name)).join(),
    );
    data.push(
      form.bucket(
        ms,
        [...grouped.values()].map((all) => ({
          ...result(all),
          ...Object.fromEntries(groups.map((name) => [name, valueOf(all[0], name)])),
        })),
      ),
    );
  }
  const has_more = ms + DAY_MS <= endMs;
  return { ...form.page, data, has_more, next_page: has_more ? `page_+/&${ms}==` : null };
}

// A key "org-PART" is the organisation's, and any other is a stranger's. The model "down" fails, and "garbled" is billed for a broken answer.
function serve(provider, kind, path, key, { model }) {
  need(model !== "down", 500, "down");
  if (path.endsWith("/count_tokens")) return { input_tokens: 777 };
  const embeds = path === "/embeddings",
    written = kind === "anthropic" ? 40 : 0;
  const used = embeds ? { input: 500 } : { input: 1000, cached: 200, written, output: 70 };
  if (key.startsWith("org-"))
    provider.charge({ kind, model, embeds, part: key === "org-default" ? null : key.slice(4), ...used });
  if (model === "garbled") return "{";
  if (embeds)
    return {
      object: "list",
      model,
      data: [{ object: "embedding", index: 0, embedding: [0.5] }],
      usage: { prompt_tokens: 500, total_tokens: 500 },
    };
  if (kind === "openai")
    return chatAnswer(
      "Done.",
      model === "silent"
        ? null
        : { prompt_tokens: 1200, completion_tokens: 70, prompt_tokens_details: { cached_tokens: 200 } },
    );
  return {
    id: "msg_1",
    type: "message",
    role: "assistant",
    model,
    stop_reason: "end_turn",
    content: [{ type: "text", text: "Done." }],
    usage: {
      input_tokens: 1000,
      cache_read_input_tokens: 200,
      cache_creation_input_tokens: written,
      output_tokens: 70,
    },
  };
}

// `spoil(page, response)`, if set, returns what is sent in place of a report's page, or answers itself.
export async function openReportingProvider() {
  const provider = { day: iso(Date.now()).slice(0, 10), bill: [], asked: [], spoil: null };
  provider.charge = ({ model, ...given }) => {
    const entry = {
      day: provider.day,
      model: DATED[model] ?? model,
      part: null,
      input: 0,
      cached: 0,
      written: 0,
      writtenLong: 0,
      output: 0,
      ...given,
    };
    provider.bill.push({
      nusd: Object.entries(RATES).reduce((total, [name, rate]) => total + entry[name] * rate, 0),
      ...entry,
    });
  };
  provider.usd = (wanted) => sum(provider.bill.filter(wanted), "nusd") / 1e9;
  const route = ({ method, url, headers }, body, response) => {
    const { pathname, searchParams } = new URL(url, "http://provider"),
      [, kind, path] = pathname.match(/^\/(\w+)\/v1(.*)/) ?? [];
    if (method === "POST")
      return serve(provider, kind, path, headers["x-api-key"] ?? headers.authorization.slice(7), JSON.parse(body));
    const asked = { kind, path, headers, query: [...searchParams] };
    provider.asked.push(asked);
    need(FORMS[kind]?.[path], 404, "no such path");
    need(
      FORMS[kind].admits(headers),
      401,
      `Incorrect API key provided: ${headers.authorization ?? headers["x-api-key"]}`,
    );
    asked.page = report(provider.bill, kind, path, searchParams);
    return provider.spoil ? provider.spoil(asked.page, response, path) : asked.page;
  };
  const server = http.createServer(async (request, response) => {
    const reply = (status, json) =>
      response
        .writeHead(status, { "content-type": "application/json" })
        .end(typeof json === "string" ? json : JSON.stringify(json));
    try {
      const json = route(request, Buffer.concat(await request.toArray()), response);
      if (!response.headersSent) reply(200, json);
    } catch (error) {
      reply(error.status ?? 500, { error: { type: "invalid_request_error", message: error.message } });
    }
  });
  server.keepAliveTimeout = 0;
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(provider, {
    url: `http://127.0.0.1:${server.address().port}`,
    close: () => server.close().closeAllConnections(),
  });
}

// Runs the command. Whatever happens, it prints no admin key.
export async function reconcile({ build, base }, args, env = {}) {
  const result = await run(`${build}/tollgate`, ["reconcile", "--url", base, ...args], {
    TOLLGATE_MASTER_KEY: MASTER_KEY,
    ...ADMIN_KEYS,
    ...env,
  });
  assert.doesNotMatch(result.stdout + result.stderr, /hush/);
  return { ...result, json: args.includes("--json") && result.stdout ? JSON.parse(result.stdout) : null };
}

export const range = (provider, since, until = since) => ["--provider", provider, "--since", since, "--until", until];

// A gateway before that provider. `more(gatewayUrl, providerUrl)` has further providers and then the section `models` and the rest.
export async function openReportingWorld(build, more) {
  const provider = await openReportingProvider(),
    clock = ownClock();
  assert.ok(clock.env, clock.why);
  const configure = (world) => `${headOf(world)}shards: 1
log: { access: false }
keys: [{ name: app, secret: ${KEY} }]
providers:
  - { name: openai, kind: openai, base_url: "${provider.url}/openai/v1/", credentials: [{ api_key: org-proj_gateway }] }
  - { name: anthropic, kind: anthropic, base_url: "${provider.url}/anthropic/v1", credentials: [{ api_key: org-default }] }
${more(world.base, provider.url)}`;
  const world = await openGateway(build, configure, { env: clock.env, after: clock.close });
  return Object.assign(world, {
    provider,
    closers: [provider],
    async goTo(day, time = "12:00") {
      provider.day = day;
      clock.set(Math.round((Date.parse(`${day}T${time}Z`) - Date.now()) / 1000));
      await eventually(
        async () => iso(Date.parse((await fetch(`${world.base}/healthz`)).headers.get("date"))).startsWith(day),
        "the gateway's clock steps",
      );
    },
    async call(model, more = {}, path = "/v1/chat/completions") {
      const answer = await post(world, path, path === "/v1/embeddings" ? { model, input: "a" } : chat(model, more));
      assert.equal(answer.status, 200, await answer.text());
      return answer;
    },
    async admin(method, path, body) {
      const answer = await post(world, `/admin${path}`, body, { key: MASTER_KEY, method });
      assert.ok(answer.ok, await answer.clone().text());
      return answer.json();
    },
  });
}
