// A person's own budget and limits, by the provider's bill: what applies, what a refusal says, resets and releases.
import assert from "node:assert/strict";
import { TOKENS_A_USD, call, served, tokensOf, useUp, withMoney } from "../support/cluster_money.mjs";
import { chat, post, until } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";

// A call of 100 tokens costs 0.001 USD.
const usd = (tokens) => tokens / TOKENS_A_USD;
const NOTE = "Ask #platform for more.";
const LAB = "lab-key",
  OPS = "ops-key",
  FREE = "free-key",
  BODY = "body-key",
  AGENT = "agent-key",
  OTHER = "other-key";
const HOSTED = { model: "till/hosted" };
const configuration = (more = "") => `  - { name: lab, secret: ${LAB}, team: lab }
  - { name: staff, secret: staff-key, team: lab } # a key gets few receipts of refusals a second, so this one races for nothing
  - { name: ops, secret: ${OPS}, team: ops }
  - { name: lab-search, secret: lab-search-key, team: lab } # and so do this one and the next
  - { name: ops-search, secret: ops-search-key, team: ops }
  - { name: desk, secret: desk-key, team: desk }
  - { name: free, secret: ${FREE} }
  - { name: body, secret: ${BODY}, workspace: apps }
  - { name: agent, secret: ${AGENT}, budget: { monthly_usd: 1 }, runs: { budget_usd: ${usd(1000)} } }
  - { name: other, secret: ${OTHER}, workspace: other }
reservations: worst_case
teams:
  - { id: lab, users: { budget: { monthly_usd: ${usd(800)} } } }
  - { id: desk, users: { budget: { monthly_usd: ${usd(800)} } } }
  - { id: ops, display_name: Payments, budget: { monthly_usd: 18.65 }, limits: { rph: 1000 } }
workspaces:
  - { id: default, users: { header: X-User }, alerts: { threshold_percent: 50, webhook_url: HOOK } }
  - { id: apps, users: { from_body: true, max: 1 } }
  - { id: other, users: { header: X-User, budget: { monthly_usd: ${usd(800)}, time_zone: Asia/Kolkata } } }
refusal_note: "${NOTE}"
${more}`;

const as = (user, more) => ({ headers: { "x-user": user }, ...more });
const errorOf = ({ text }) => JSON.parse(text).error;
const amountsOf = ({ json }) => [json.limit_usd, json.spent_usd, json.unaccounted_usd].map(tokensOf);
const nextMonth = () => new Date(Date.UTC(new Date().getUTCFullYear(), new Date().getUTCMonth() + 1));

async function change(node, method, target, body) {
  const answer = await node.admin(method, target, body);
  assert.equal(answer.status < 300, true, JSON.stringify(answer.json));
  return answer;
}

const setPerson = (node, id, body) => change(node, "PATCH", `/admin/people/${id}`, body);
const endSoon = (node, id) =>
  until(
    async () =>
      (await node.admin("PATCH", `/admin/people/${id}`, { until: new Date(Date.now() + 300).toISOString() })).status ===
      200,
    "a change arrives before its end",
  );
const forUser = (node, verb, id, more) =>
  change(node, "POST", `/admin/budgets/${verb}`, {
    scope: "user",
    workspace: "default",
    id,
    window: "monthly",
    ...more,
  });
const releaseAll = (node) =>
  change(node, "POST", "/admin/budgets/release", { scope: "workspace", id: "default", all: true });

// A request that no budget here can admit, and what it is told.
const refusalOf = async (node, key, more) => errorOf(await call(node, key, 3000000, more));
const told = (node, key, more, words) =>
  until(async () => words.test((await refusalOf(node, key, more)).message), `${node.name} says ${words}`);

async function restart(node) {
  await node.stop();
  await node.start();
}

// The provider finishes the calls, and bills them.
async function crashDuring(node, provider, calls) {
  provider.holdFrom = 0;
  const cut = calls.map((args) => call(node, ...args).catch(() => {}));
  await until(() => provider.held.length === calls.length, "the provider has the calls");
  await node.kill();
  provider.release();
  await Promise.all(cut);
  await node.start();
}

// Each test has people of its own, so the tests of a suite share its gateways.
function shared(options) {
  return async (build) => {
    const issuer = await startIssuer();
    const identity = `identity: { issuers: [{ issuer: "${issuer.url}", audience: tollgate, name_claim: name, keys: [{ key: staff }] }] }\n`;
    let finish, running;
    const world = await new Promise((opened, failed) => {
      running = withMoney(build, { ...options, extra: configuration(identity) }, (cluster, provider) => {
        opened({ cluster, nodes: cluster.nodes, node: cluster.nodes[0], provider, issuer });
        return new Promise((resolve) => (finish = resolve));
      }).finally(issuer.close);
      running.catch(failed);
    });
    return { ...world, close: () => (finish(), running) };
  };
}

const alone = {
  async "the first amount that is set applies, to one count, and changes at once"({ node, provider }) {
    await served(node, FREE, 300, as("ann"));
    assert.equal(await useUp([node], LAB, 100, as("ann")), 500, "the team's default counts what was spent without it");
    await setPerson(node, "ann?team=lab", { budget: { monthly_usd: usd(1000) } });
    assert.equal(await useUp([node], LAB, 100, as("ann")), 200);
    await setPerson(node, "ann", { budget: { weekly_usd: usd(1500), unlimited: ["monthly_usd"] } });
    await restart(node);
    assert.equal(await useUp([node], LAB, 100, as("ann")), 500, "no monthly amount applies beside her own weekly one");
    await setPerson(node, "ann", { budget: { weekly_usd: usd(1200) } });
    assert.equal(await useUp([node], FREE, 100, as("ann")), 0);
    await endSoon(node, "ann");
    await told(node, LAB, as("ann"), /monthly budget of 0\.01 USD/);
    await served(node, FREE, 100, as("ann"));
    assert.equal(await useUp([node], LAB, 100, as("bob")), 800, "nobody else's budget has changed");
    const exceeded = () =>
      provider.hooks.filter(({ type, scope_id }) => type === "budget.exceeded" && scope_id === "ann");
    await until(() => exceeded().length >= 3, "each higher budget has its alert");
    assert.deepEqual(
      exceeded()
        .slice(0, 3)
        .map(({ window, budget_usd }) => `${window} ${tokensOf(budget_usd)}`)
        .sort(),
      ["monthly 1000", "monthly 800", "weekly 1500"],
    );
  },

  async "limits are chosen by themselves"({ node }) {
    const statusOf = async () =>
      (
        await post(node, "/v1/chat/completions", chat("till/own", { max_tokens: 100 }), { key: LAB, ...as("cy") })
      ).json();
    await setPerson(node, "cy", { limits: { rph: 2 } });
    await statusOf();
    await statusOf();
    const { error } = await statusOf();
    assert.deepEqual(
      [error.code, error.scope, error.scope_name, error.resets_at],
      ["rate_limit_exceeded", "user", "cy", undefined],
    );
    assert.match(error.message, /2 requests an hour for user cy\./);
    await setPerson(node, "cy", { limits: { rph: 100 } });
    assert.equal(await useUp([node], LAB, 100, as("cy")), 600, "the team's budget has applied throughout");
  },

  async "a smooth limit in one team causes no wait in another"({ node }) {
    await setPerson(node, "tom?team=lab", { limits: { rph: 1, smooth: true } });
    await setPerson(node, "tom?team=ops", { limits: { rph: 10000, smooth: true } });
    await served(node, LAB, 1, as("tom"));
    assert.equal(
      (await post(node, "/v1/chat/completions", chat("till/own", { max_tokens: 1 }), { key: LAB, ...as("tom") }))
        .status,
      429,
    );
    for (let n = 0; n < 3; n++) await served(node, OPS, 1, as("tom"));
  },

  async "a name from the body takes a place only under a budget, which counts its receipts"({ node }) {
    for (const user of ["di", "ed", "flo"]) await served(node, BODY, 300, { user });
    await setPerson(node, "ed?workspace=apps", { budget: { monthly_usd: usd(500) } });
    assert.equal(await useUp([node], BODY, 100, { user: "ed" }), 200);
    await served(node, BODY, 900, { user: "di" });
    await setPerson(node, "flo?workspace=apps", { budget: { monthly_usd: 1 } });
    assert.equal(
      (
        await (
          await post(node, "/v1/chat/completions", chat("till/own", { max_tokens: 1, user: "flo" }), { key: BODY })
        ).json()
      ).error.code,
      "too_many_users",
    );
  },

  async "a refusal says whose budget it was and when it resets, in every API and on the holder's page"({
    node,
    issuer,
  }) {
    const resets = nextMonth(),
      day = resets.toLocaleDateString("en-GB", { day: "numeric", month: "long", year: "numeric", timeZone: "UTC" });
    await served(node, OPS, 2470);
    const team = await refusalOf(node, OPS);
    assert.equal(
      team.message,
      "Team Payments has used 0.02 of its monthly budget of 18.65 USD, and this request needs up to 30.00 USD. " +
        `The budget resets on ${day} at 00:00 UTC. Allow fewer output tokens, or ask for a higher budget. ${NOTE}`,
    );
    const fieldsOf = ({ scope, scope_name, resets_at }) => [scope, scope_name, Date.parse(resets_at)];
    assert.deepEqual(fieldsOf(team), ["team", "Payments", +resets]);
    const ask = async (target, body) => (await (await post(node, target, body, { key: OPS })).json()).error;
    const others = [
      await ask("/v1/messages", chat("till/own", { max_tokens: 3000000 })),
      await ask("/v1/responses", { model: "till/own", input: "Hello", max_output_tokens: 3000000 }),
      (
        await ask("/v1beta/models/till/own:generateContent", {
          contents: [{ parts: [{ text: "Hello" }] }],
          generationConfig: { maxOutputTokens: 3000000 },
        })
      ).details[0].metadata,
    ];
    for (const error of others) assert.deepEqual(fieldsOf(error), fieldsOf(team));
    const zoned = await refusalOf(node, OTHER, as("gus"));
    assert.match(zoned.message, /resets on 1 \w+ \d+ at 00:00 UTC\+05:30\./);
    assert.match(zoned.resets_at, /T18:30:00/);
    assert.ok((await refusalOf(node, FREE, HOSTED)).message.endsWith(NOTE), "a balance's 402 has the note too");

    const token = await issuer.token({ sub: "u-1", name: "Hana Ito" });
    const read = async (target) =>
      (await fetch(`${node.base}${target}`, { headers: { authorization: `Bearer ${token}` } })).json();
    await until(async () => (await read("/v1/me")).user, "the issuer's keys are known");
    const own = await refusalOf(node, token);
    assert.match(own.message, /^User Hana Ito has used 0 of their monthly budget of 0\.008 USD/);
    assert.deepEqual((await read("/v1/me")).budgets.map(fieldsOf), [["user", "Hana Ito", +resets]]);
    assert.equal(
      (await until(async () => (await read("/v1/me/calls")).data[0], "her refusal has its receipt")).error.message,
      own.message,
    );
    assert.equal(
      (await refusalOf(node, LAB, as("u-1"))).scope_name,
      "u-1",
      "a header that names her does not learn her name",
    );
    await served(node, FREE, 300, as("u-1"));
    await setPerson(node, "u-1?team=lab", { budget: { monthly_usd: 0 } });
    assert.match(
      (await refusalOf(node, LAB, as("u-1"))).message,
      /^User u-1 has too little left of their monthly budget of 0 USD, and this request needs up to 30\.00 USD\. The budget resets/,
    );
    await told(node, token, {}, /^User Hana Ito has used 0\.003 of their monthly budget of 0 USD/);
  },

  async "a person is reset and released, for good and with an audit record"({ node, provider }) {
    await served(node, FREE, 200, as("ida"));
    await crashDuring(node, provider, [[LAB, 500, as("ida")]]);
    assert.deepEqual(
      amountsOf(await forUser(node, "reset", "ida")),
      [800, 0, 500],
      "before her next call, and although her first had no budget",
    );
    assert.equal(await useUp([node], LAB, 100, as("ida")), 300);
    assert.match(
      (await refusalOf(node, LAB, as("ida"))).message,
      /0\.005 USD are unaccounted.*POST \/admin\/budgets\/release/,
    );
    assert.deepEqual(amountsOf(await forUser(node, "release", "ida")), [800, 300, 0]);
    await restart(node);
    assert.equal(await useUp([node], LAB, 100, as("ida")), 500);
    const { data } = (await node.admin("GET", "/admin/audit?object=ida")).json;
    assert.deepEqual(data.map(({ action, before }) => `${action} ${before.scope}`).sort(), [
      "budget.release user",
      "budget.reset user",
    ]);
    for (const [more, status] of [
      [{ window: "daily" }, 404],
      [{ workspace: "none" }, 404],
      [{ team: "ops" }, 404],
      [{ id: "x".repeat(129) }, 404],
      [{ all: true }, 400],
    ])
      assert.equal(
        (await node.admin("POST", "/admin/budgets/release", { scope: "user", id: "ida", window: "monthly", ...more }))
          .status,
        status,
        JSON.stringify(more),
      );
  },

  async "a team's admin resets nobody, and no bound admin releases all"({ node }) {
    const person = { scope: "user", workspace: "default", id: "jo", window: "monthly" },
      all = { scope: "workspace", id: "default", all: true };
    const statuses = [];
    for (const bounds of [{ teams: ["lab"] }, { workspaces: ["default"] }, { workspaces: ["other"] }]) {
      const { secret } = (
        await change(node, "POST", "/admin/tokens", {
          name: JSON.stringify(bounds).replace(/\W/g, ""),
          role: "admin",
          ...bounds,
        })
      ).json;
      for (const [verb, body] of [
        ["reset", person],
        ["release", person],
        ["release", all],
      ])
        statuses.push((await post(node, `/admin/budgets/${verb}`, body, { key: secret })).status);
    }
    assert.deepEqual(statuses, [403, 403, 403, 200, 200, 403, 404, 404, 404]);
  },

  async "one release frees all that a crash left in a workspace, and nothing else"({ node, provider }) {
    const run = { headers: { "x-gateway-run": "job" } },
      left = () =>
        Promise.all([
          useUp([node], LAB, 100, as("kim")),
          useUp([node], AGENT, 100, run),
          useUp([node], FREE, 100, HOSTED),
          useUp([node], OTHER, 100, as("kim")),
        ]);
    await releaseAll(node); // what other tests have left
    await change(node, "POST", "/admin/workspaces/default/deposits", { amount_usd: usd(1000) });
    await crashDuring(node, provider, [
      [LAB, 600, as("kim")],
      [AGENT, 600, run],
      [FREE, 600, HOSTED],
      [OTHER, 600, as("kim")],
    ]);
    assert.match(
      (await refusalOf(node, AGENT, run)).message,
      new RegExp(` 0 USD are spent .* 0\\.006 USD are unaccounted.* ${NOTE}$`),
    );
    assert.equal(
      (await releaseAll(node)).json.budgets,
      7,
      "three windows each of Kim, who has no receipt, and of the key; and the balance",
    );
    await restart(node);
    await crashDuring(node, provider, [
      [LAB, 300, as("kim")],
      [AGENT, 300, run],
    ]);
    assert.deepEqual(await left(), [500, 700, 1000, 200], "later losses stay, and so do another workspace's");
  },

  async "the top-level reserve is every budget's default, and a refusal names the budget without one"({
    node,
    provider,
  }) {
    const search = (key, user) =>
      post(node, "/v1/chat/completions", chat("till/own", { max_tokens: 10, web_search_options: {} }), {
        key,
        ...as(user),
      });
    const refusedBy = async (key, user) => {
      const answer = await search(key, user),
        { error } = await answer.json();
      const receipt = await until(async () => {
        const { status, json } = await node.admin("GET", `/admin/receipts/${answer.headers.get("x-request-id")}`);
        return status === 200 && json;
      }, "the refusal has its receipt");
      assert.equal(receipt.error.scope, error.scope);
      return `${error.code} ${error.scope} ${error.scope_name}`;
    };
    await setPerson(node, "lu", { budget: { monthly_usd: 1, unbounded_reserve_usd: 0.001 } });
    await setPerson(node, "mo", { budget: { monthly_usd: 1, unbounded_reserve_usd: 0 } });
    await setPerson(node, "ned", { budget: { monthly_usd: 0.001 } });
    assert.equal(await refusedBy("ops-search-key", "lu"), "unbounded_input team Payments");
    assert.equal(await refusedBy("lab-search-key", "ole"), "unbounded_input user ole");
    node.options.extra += "unbounded_reserve_usd: 0.002\n";
    await node.reload({});
    const before = provider.calls;
    for (const [key, user] of [
      [OPS, "lu"],
      [LAB, "ole"],
    ])
      assert.equal((await search(key, user)).status, 200);
    assert.equal(await refusedBy("ops-search-key", "mo"), "unbounded_input user mo");
    assert.equal(await refusedBy("lab-search-key", "ned"), "budget_exceeded user ned", "the default is reserved");
    assert.equal(provider.calls, before + 2);
  },
};

// Four clients at each node call until one of their refusals has these words. `meanwhile` runs once all were refused.
async function race({ nodes, provider }, user, words, meanwhile) {
  const before = provider.billedTokens,
    clients = nodes.flatMap((node) => Array(4).fill(node));
  const waiting = new Set(clients.keys()),
    patienceEnds = Date.now() + 30000;
  let changed = !meanwhile;
  const racing = Promise.all(
    clients.map(async (node, number) => {
      for (;;) {
        const wasChanged = changed,
          answer = await call(node, LAB, 50, as(user));
        if (!answer.ok) waiting.delete(number);
        if (wasChanged && answer.status === 402 && words.test(answer.text)) return;
        assert.ok(Date.now() < patienceEnds, answer.text);
      }
    }),
  );
  await Promise.race([racing, until(() => !waiting.size, "all clients are refused")]);
  await meanwhile?.();
  changed = true;
  await racing;
  for (const node of nodes) await useUp([node], LAB, 50, as(user));
  return provider.billedTokens - before;
}

const clustered = {
  async "racing calls use a person's budget exactly, also while it is raised and reset"(world) {
    const [first, second, third] = world.nodes;
    assert.equal(await race(world, "ann", /budget of 0\.008 USD/), 800);
    assert.equal(
      await race(world, "ann", /budget of 0\.02 USD/, () =>
        setPerson(second, "ann", { budget: { monthly_usd: usd(2000) } }),
      ),
      1200,
    );
    for (const node of world.nodes) await told(node, LAB, as("ann"), /has used 0\.02 of/);
    const billed = await race(world, "ann", /has used 0\.02 of/, () => forUser(third, "reset", "ann"));
    // Each node forgives what it has spent when it hears of the reset, and nothing fitted until then.
    assert.equal(billed, 2000);
    assert.equal(await useUp([first], LAB, 50, as("bob")), 800);
  },

  async "when a person's own budget ends, the default counts what all nodes spent under it"(world) {
    const [first, second, third] = world.nodes;
    await setPerson(first, "cy?team=ops", { budget: { monthly_usd: usd(800) } });
    await setPerson(first, "cy?team=lab", { budget: { weekly_usd: usd(500) } });
    assert.equal(await useUp([first, second], LAB, 50, as("cy")), 500);
    await told(third, OPS, as("cy", { max_tokens: 1000 }), /too little left of their monthly/);
    await told(third, "desk-key", as("cy", { max_tokens: 1000 }), /has used 0\.005 of their monthly/);
    const ending = () => endSoon(third, "cy?team=lab");
    assert.equal(await race(world, "cy", /monthly budget/, ending), 300);
    await setPerson(first, "di", { budget: { monthly_usd: 1 } });
    for (const node of world.nodes) await served(node, LAB, 100, as("di"));
    await endSoon(second, "di");
    for (const node of world.nodes) await told(node, LAB, as("di"), /budget of 0\.008 USD/);
    assert.equal(await race(world, "di", /budget of 0\.008 USD/), 500, "the leases of the higher budget are not spent");
  },

  async "a restarted node tells of people's spend and losses without a call of theirs"({
    cluster,
    nodes: [first, second, third],
    provider,
  }) {
    await served(third, FREE, 300, as("ed"));
    await served(third, BODY, 300, { user: "flo" });
    await crashDuring(third, provider, [[LAB, 600, as("gus")]]);
    await cluster.joined();
    await told(first, LAB, as("ed"), /has used 0\.003 of/);
    await setPerson(first, "flo?workspace=apps", { budget: { monthly_usd: usd(500) } });
    await told(first, BODY, { user: "flo" }, /has used 0\.003 of/);
    assert.deepEqual(
      [await useUp([first], LAB, 100, as("ed")), await useUp([first], BODY, 100, { user: "flo" })],
      [500, 200],
    );
    await told(first, LAB, as("gus"), /USD are unaccounted/);
    await cluster.converged();
    assert.ok((await releaseAll(second)).json.budgets > 0, "at a node that has never met him");
    assert.equal(await useUp([first], LAB, 100, as("gus")), 800);
  },
};

export const suites = [
  { name: "people's budgets", open: shared({ nodes: 1, shards: 2, cluster: { enabled: false } }), tests: alone },
  { name: "people's budgets on three nodes", open: shared({ nodes: 3, shards: 2 }), tests: clustered },
];
