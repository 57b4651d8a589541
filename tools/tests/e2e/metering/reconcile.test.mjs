// `tollgate reconcile` against a provider that keeps its own bill. Each test has days of its own.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { PRICE, openReportingWorld, range, reconcile } from "../support/reporting_provider.mjs";
import { KEY, MASTER_KEY, chat, post } from "../support/harness.mjs";

const more =
  () => `  - { name: closed, kind: openai, base_url: "http://127.0.0.1:1/v1", credentials: [{ api_key: org-proj_gateway }] }
models:
  - { id: smart, provider: openai, upstream_model: gpt-4o, ${PRICE} }
  - { id: pinned, provider: openai, upstream_model: gpt-4o-2024-08-06, ${PRICE} }
  - { id: openai/gpt-4, provider: openai, upstream_model: gpt-4, ${PRICE} }
  - { id: vectors, provider: openai, upstream_model: text-embedding-3-small, ${PRICE} }
  - { id: silent, provider: openai, upstream_model: silent, ${PRICE} }
  - { id: gift, provider: openai, upstream_model: gpt-4o, hosted: true, free_tokens_per_month: 1000000, ${PRICE} }
  - { id: claude, provider: anthropic, upstream_model: claude-sonnet-4-0, ${PRICE} }
  - { id: down, provider: openai, upstream_model: down, fallback: [claude], ${PRICE} }
  - { id: unreachable, provider: closed, upstream_model: gpt-4o, fallback: [claude], ${PRICE} }
  - { id: garbled, provider: openai, upstream_model: garbled, fallback: [claude], ${PRICE} }
workspaces: [{ id: default, platform_fee_percent: 10 }]
`;

const tokens = (prompt_tokens, cached_tokens, completion_tokens) => ({
  prompt_tokens,
  cached_tokens,
  completion_tokens,
});
const agreed = (day, model, both) => ({ day, model, provider: both, receipts: both, differs: false });
const compare = (world, args, ...rest) => reconcile(world, [...args, "--json", ...rest]);

// Exits with 0 without any tolerance, and both sides are what the provider has billed.
async function agrees(world, kind, since, until = since) {
  const { code, json, stderr } = await compare(world, range(kind, since, until), "--tolerance-percent", "0");
  const usd = world.provider.usd((entry) => entry.kind === kind && entry.day >= since && entry.day <= until);
  assert.ok(usd > 0);
  assert.deepEqual([code, stderr, json.provider_usd, json.receipts_usd, json.notes], [0, "", usd, usd, []]);
  return json;
}

const tests = {
  async "both providers agree over 70 days: pages, dated names, cached tokens, embeddings, and no fee"(world) {
    for (const [day, time] of [
      ["2030-12-31", "23:50"],
      ["2031-01-01", "00:01"],
      ["2031-02-01"],
      ["2031-03-11", "23:50"],
      ["2031-03-12", "00:01"],
    ]) {
      await world.goTo(day, time);
      for (const model of ["smart", "pinned", "openai/gpt-4", "claude"]) await world.call(model);
      await world.call("vectors", {}, "/v1/embeddings");
      await world.call("claude", {}, "/v1/messages/count_tokens");
    }
    const days = ["2031-01-01", "2031-02-01", "2031-03-11"];
    assert.deepEqual(
      (await agrees(world, "openai", days[0], days[2])).rows,
      days.flatMap((day) => [
        agreed(day, "gpt-4", tokens(1200, 200, 70)),
        agreed(day, "gpt-4o", tokens(2400, 400, 140)),
      ]),
    );
    assert.deepEqual(
      (await agrees(world, "anthropic", days[0], days[2])).rows,
      days.map((day) => agreed(day, "claude-sonnet-4", tokens(1240, 200, 70))),
    );
    assert.equal(world.provider.asked.length, 12);
  },

  async "a model that has left the configuration keeps its name"(world) {
    await world.gateway.reload(world.config.replace(/.*id: openai\/gpt-4,.*\n/, ""));
    assert.deepEqual(
      (await agrees(world, "openai", "2031-02-01")).rows[0],
      agreed("2031-02-01", "gpt-4", tokens(1200, 200, 70)),
    );
  },

  async "cache hits, connections and calls that their caller paid are not the account's"(world) {
    await world.goTo("2031-04-01");
    await world.admin("PATCH", "/cache", { cache_enabled: true });
    await world.call("smart");
    assert.equal((await world.call("smart")).headers.get("x-gateway-cache"), "hit");
    await world.admin("PATCH", "/cache", { cache_enabled: false });
    const { id } = await world.admin("POST", "/connections", {
      name: "own",
      workspace: "default",
      provider: "openai",
      api_key: "stranger-key",
    });
    await world.call("smart");
    await world.admin("DELETE", `/connections/${id}`);
    await world.gateway.reload(
      world.config.replace(
        "credentials: [{ api_key: org-proj_gateway }",
        "$&, { name: own, from_caller: true, caller_prefixes: [stranger], models: [smart] }",
      ),
    );
    assert.equal(
      (
        await post(world, "/v1/chat/completions", chat("smart"), {
          key: "stranger-key",
          headers: { "x-gateway-key": KEY },
        })
      ).status,
      200,
    );
    assert.deepEqual((await agrees(world, "openai", "2031-04-01")).rows, [
      agreed("2031-04-01", "gpt-4o", tokens(1200, 200, 70)),
    ]);
  },

  async "a fallback counts where it was served, and a billed failure where it failed"(world) {
    await world.goTo("2031-04-02");
    for (const model of ["smart", "down", "unreachable"]) await world.call(model);
    for (const kind of ["openai", "anthropic"]) await agrees(world, kind, "2031-04-02");
    await world.call("garbled");
    const served = (await compare(world, range("anthropic", "2031-04-02"))).json;
    assert.equal(served.receipts_usd, served.provider_usd);
    const { json } = await compare(world, range("openai", "2031-04-02"));
    assert.match(json.notes.join("\n"), /whose tokens are estimated.*: 1, with 0\.\d+ USD/);
  },

  async "traffic past the gateway is named by day and model, and a project leaves it out"(world) {
    for (const day of ["2031-05-01", "2031-05-02"]) {
      await world.goTo(day);
      await world.call("smart");
    }
    world.provider.charge({ kind: "openai", model: "o3\x1b[2J", part: "proj_other", input: 400, output: 100 });
    const { code, stdout } = await reconcile(world, range("openai", "2031-05-01", "2031-05-03"));
    assert.equal(code, 1);
    assert.equal(
      stdout.replace(/ +/g, " "),
      `day model prompt: provider receipts cached: provider receipts output: provider receipts result
2031-05-01 gpt-4o 1200 1200 200 200 70 70 ok
2031-05-02 gpt-4o 1200 1200 200 200 70 70 ok
2031-05-02 o3?[2J 400 0 0 0 100 0 differs

day provider USD receipts USD difference result
2031-05-01 0.00345 0.00345 0 ok
2031-05-02 0.00545 0.00345 0.002 differs
total 0.0089 0.0069 0.002 differs

2031-05-02 differs in USD, o3?[2J.
The days are 0.002 USD apart in all, which is beyond the tolerance of 1 %.
Traffic that bypasses the gateway explains a higher figure at the provider: its reports cover the whole organisation.
If the gateway has a project of its own there, name it with --project.
`,
    );
    const own = await compare(world, range("openai", "2031-05-01", "2031-05-03"), "--project", "proj_gateway");
    assert.deepEqual([own.code, own.json.provider_usd, own.json.rows.length], [0, 0.0069, 2]);
  },

  async "a workspace of Anthropic's, and its default one"(world) {
    await world.goTo("2031-05-04");
    await world.call("claude");
    world.provider.charge({
      kind: "anthropic",
      model: "claude-other",
      part: "wrkspc_1",
      input: 400,
      writtenLong: 3,
      output: 100,
    });
    const figures = async (...args) => {
      const { code, json } = await compare(world, range("anthropic", "2031-05-04"), ...args);
      return [code, json.provider_usd, json.rows.map(({ provider }) => provider.prompt_tokens)];
    };
    assert.deepEqual(await figures(), [1, 0.005575, [403, 1240]]);
    assert.deepEqual(await figures("--workspace", "default"), [0, 0.003575, [1240]]);
    assert.deepEqual(await figures("--workspace", "wrkspc_1"), [1, 0.002, [403, 0]]);
  },

  async "the tolerance is exact, and two days' errors do not cancel"(world) {
    for (const [day, nusd] of [
      ["2031-06-01", 69_000],
      ["2031-06-02", -69_000],
    ]) {
      await world.goTo(day);
      await world.call("smart");
      world.provider.charge({ kind: "openai", model: "gpt-4o", nusd });
    }
    for (const [percent, status] of [
      ["2", 0],
      ["1.9999", 1],
    ]) {
      const { code, json } = await compare(
        world,
        range("openai", "2031-06-01", "2031-06-02"),
        "--tolerance-percent",
        percent,
      );
      assert.deepEqual(
        [code, json.within_tolerance, json.provider_usd, json.receipts_usd, json.difference_usd],
        [status, !status, 0.0069, 0.0069, 0.000138],
      );
      assert.match(json.notes.join(), /A discount that the prices lack/);
      assert.match(json.notes[0], /tokens agree and its USD do not, a price is wrong/);
    }
  },

  async "estimates and free tokens are named"(world) {
    await world.goTo("2031-06-03");
    await world.admin("POST", "/workspaces/default/deposits", { amount_usd: 5, reference: "first" });
    for (const model of ["silent", "gift"]) await world.call(model);
    const notes = (await compare(world, range("openai", "2031-06-03"))).json.notes.join("\n");
    assert.match(notes, /marked incomplete, or whose tokens are estimated: 1, with/);
    assert.match(notes, /free tokens.*: 1, with 0 USD/);
  },

  async "neither side gets the other's key"(world) {
    let seen = "";
    const tap = net.createServer((socket) => {
      socket.on("data", (data) => (seen += data)).on("error", () => {});
      socket.pipe(net.connect(new URL(world.base).port, "127.0.0.1").on("error", () => {})).pipe(socket);
    });
    await once(tap.listen(0, "127.0.0.1"), "listening");
    await agrees({ ...world, base: `http://127.0.0.1:${tap.address().port}` }, "anthropic", "2031-02-01").finally(() =>
      tap.close(),
    );
    assert.ok(seen.includes(MASTER_KEY) && !seen.includes("hush"), seen);
    assert.ok(!JSON.stringify(world.provider.asked).includes(MASTER_KEY));
  },

  async "expired receipts fail the command, whatever the tolerance"(world) {
    await world.goTo("2032-01-01");
    const { erased } = await world.admin("POST", "/retention/sweep?confirm_date=2032-01-01");
    assert.ok(erased.receipts > 0);
    const { code, json } = await compare(
      world,
      range("anthropic", "2031-01-01", "2031-02-01"),
      "--tolerance-percent",
      "100",
    );
    assert.deepEqual(
      [code, json.within_tolerance, json.complete, json.notes[0]],
      [1, true, false, "Receipts that have expired, and are missing: 4."],
    );
  },
};

export const suites = [{ name: "reconcile", open: (build) => openReportingWorld(build, more), tests }];
