// An edit of the file loosens nothing that it does not name: declaring, renaming and moving, at a reload and a restart.
import assert from "node:assert/strict";
import fs from "node:fs";
import { admin } from "../support/admin.mjs";
import { fetchWhole, send } from "../support/client.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import {
  BLOCKS_ADDRESSES,
  ONE_CALL,
  STEPS,
  WITH_ADDRESS,
  api,
  call,
  fileOf,
  keyId,
  linesOf,
  withEdits,
} from "../support/edit_world.mjs";
import { MASTER_KEY, chat, run, until } from "../support/harness.mjs";
import { startProvider } from "../support/scripted_provider.mjs";

const APP = { name: "app", secret: "app-secret" },
  SPENT = "budget_exceeded";
const rules = (issuer, more) => ({ issuer: issuer.url, audience: "tollgate", keys: [{ key: "app" }], ...more });
const applies = async (edit) => assert.equal(await edit, null);
const budgetAt = async (node, path) => (await api(node, "GET", path)).budget.monthly_usd;

// A team with the first value as its tag, and a budget for each value.
const tagged = (...values) => ({
  teams: [{ id: "t", tags: { centre: values[0] } }],
  workspaces: [{ id: "default", tag_budgets: values.map((value) => ({ tag: `centre=${value}`, budget: ONE_CALL })) }],
});

async function spend(node, key, options) {
  assert.deepEqual([await call(node, key, options), await call(node, key, options)], ["served", SPENT]);
}

async function refusal(edit, pattern) {
  const why = await edit;
  assert.match(why ?? "The edit was applied.", pattern);
  return linesOf(why);
}

// Each of these runs once with reloads, and once with restarts.
const cases = {
  "a declared workspace keeps its stored budget and guardrail wherever the file omits them": [
    { keys: [APP] },
    async (world, apply) => {
      const declare = (more) =>
        apply({ keys: [APP], workspaces: [{ id: "default", alerts: { webhook_url: world.provider.url }, ...more }] });
      const outcomes = async () => [
        await call(world, APP.secret, { text: WITH_ADDRESS }),
        await call(world, APP.secret),
      ];
      await api(world, "PATCH", "/workspaces/default", { budget: ONE_CALL, guardrails: BLOCKS_ADDRESSES });
      await spend(world, APP.secret);
      const stopped = await outcomes();
      for (const more of [{}, { budget: { daily_usd: 50 }, guardrails: { max_input_bytes: 9999 } }, {}]) {
        await applies(declare(more));
        assert.deepEqual(await outcomes(), stopped, JSON.stringify(more));
      }
      assert.equal((await admin(world, "PATCH", "/admin/workspaces/default", { budget: null })).status, 409);
      for (const budget of [{ monthly_usd: 9 }, null]) {
        await applies(declare({ budget }));
        assert.deepEqual(await outcomes(), [stopped[0], "served"], JSON.stringify(budget));
        await applies(declare());
        assert.deepEqual(await outcomes(), stopped, "the edit was reverted");
      }
      assert.equal(await budgetAt(world, "/workspaces/default"), 1);
      assert.match((await api(world, "GET", "/export")).text, /^# +workspaces.default.budget.monthly_usd: 1$/m);
      await applies(declare({ budget: null, guardrails: null }));
      assert.deepEqual(await outcomes(), ["served", "served"]);
      assert.doesNotMatch((await api(world, "GET", "/export")).text, /monthly_usd/);
      await applies(apply({ keys: [APP] }));
      await applies(declare());
      assert.deepEqual(await outcomes(), stopped, "it was stored again in between");
    },
  ],

  "a declared team or project keeps what is stored, and an endpoint or a route its restrictions": [
    { keys: [APP], workspaces: [{ id: "acme" }] },
    async (world, apply) => {
      const route = { name: "all", upstreams: [world.provider.url] },
        endpoint = { slug: "e", model: "m" },
        workspaces = [{ id: "acme" }];
      await api(world, "POST", "/teams", { id: "t", workspace: "acme", budget: ONE_CALL });
      const { secret } = await api(world, "POST", "/keys", { name: "k", team: "t", workspace: "acme" });
      await spend(world, secret);
      for (const id of ["whole", "listed"])
        await api(world, "POST", "/projects", { id, endpoints: [{ ...endpoint, guardrails: BLOCKS_ADDRESSES }] });
      await api(world, "POST", "/projects", {
        id: "web",
        kind: "http",
        routes: [{ ...route, upstreams: ["https://example.com"], methods: ["GET"] }],
      });
      await applies(
        apply({
          keys: [APP],
          workspaces,
          teams: [{ id: "t" }],
          projects: [
            { id: "whole" },
            { id: "listed", endpoints: [endpoint] },
            { id: "web", kind: "http", routes: [route] },
          ],
        }),
      );
      assert.equal(await call(world, secret), SPENT);
      for (const path of ["/api/whole/e", "/api/listed/e"]) {
        assert.equal(await call(world, APP.secret, { path }), "served");
        assert.notEqual(await call(world, APP.secret, { path, text: WITH_ADDRESS }), "served");
      }
      assert.equal((await send(world, "DELETE", "/api/web/x", { key: APP.secret })).status, 405);
      await refusal(
        apply({ workspaces, teams: [{ id: "t" }], keys: [{ ...APP, name: "new", team: "t" }] }),
        /`workspace: acme`/,
      );
    },
  ],

  "a listed endpoint, server or route keeps its price, its caller's name and its ban on caching": [
    { keys: [APP], private_networks: { allow: ["127.0.0.1/32"] }, cache: { cache_enabled: true } },
    async (world, apply) => {
      const price = { per_call_usd: 1 },
        lists = [
          ["endpoints", "endpoints", { slug: "e", model: "m" }, { cache: { cache_enabled: false } }],
          ["http", "routes", { name: "all", upstreams: [world.provider.url] }, { price, budget: ONE_CALL }],
          ["mcp", "servers", { name: "s", url: `${world.provider.url}/mcp` }, { price, caller_header: "X-Caller" }],
        ];
      const shown = () =>
        Promise.all(lists.map(async ([id, list]) => (await api(world, "GET", `/projects/${id}`))[list]));
      for (const [id, list, item, more] of lists)
        await api(world, "POST", "/projects", { id, kind: id, [list]: [{ ...item, ...more }] });
      const stored = await shown(),
        status = async () => (await send(world, "GET", "/api/http/x", { key: APP.secret })).status;
      await applies(
        apply({ ...world.sections, projects: lists.map(([id, list, item]) => ({ id, kind: id, [list]: [item] })) }),
      );
      assert.deepEqual([await status(), await status()], [200, 402]);
      assert.deepEqual(await shown(), stored);
    },
  ],

  "a file that names one member of retries or hedge leaves the stored others": [
    {},
    async (world, apply) => {
      const stored = { hedge: { enabled: false, after_percentile: 70 }, retries: { max_attempts: 5, pause_ms: 9 } };
      await api(world, "PATCH", "/routing", stored);
      await applies(apply({ routing: { hedge: { enabled: true }, retries: { pause_ms: null, budget_percent: 7 } } }));
      const { hedge, retries } = await api(world, "GET", "/routing");
      assert.deepEqual(
        { ...hedge, ...retries },
        { enabled: true, after_percentile: 70, max_attempts: 5, pause_ms: 500, budget_percent: 7 },
      );
    },
  ],

  "what a declared team lists as unlimited has no stored amount": [
    { keys: [APP] },
    async (world, apply) => {
      await api(world, "POST", "/teams", { id: "t", users: { budget: ONE_CALL, limits: { rpd: 1, rph: 50 } } });
      const { secret } = await api(world, "POST", "/keys", { name: "k", team: "t", user: "ada" }),
        users = { budget: { unlimited: ["monthly_usd"] }, limits: { unlimited: ["rpd"] } };
      await applies(apply({ teams: [{ id: "t", users }] }));
      assert.deepEqual([await call(world, secret), await call(world, secret)], ["served", "served"]);
      assert.equal((await api(world, "GET", "/teams/t")).users.limits.rph, 50);
    },
  ],

  "a file that sets only users.from_body does so also after the admin API has changed the workspace": [
    { keys: [APP] },
    async (world, apply) => {
      const patch = (users) => admin(world, "PATCH", "/admin/workspaces/default", { users }),
        ask = async () => {
          const body = chat("m", { user: "ada", max_tokens: 1 });
          return (await fetchWhole(world, "/v1/chat/completions", body, { key: APP.secret })).status;
        };
      await patch({ budget: ONE_CALL });
      await applies(apply({ keys: [APP], workspaces: [{ id: "default", users: { from_body: true } }] }));
      assert.deepEqual([await ask(), await ask()], [200, 402]);
      assert.equal((await patch({ from_body: false })).json.error?.code, "declared_in_config");
      assert.equal((await patch({ budget: { monthly_usd: 2 } })).status, 200);
      assert.deepEqual([await ask(), await ask()], [200, 402]);
    },
  ],

  "another user_claim lets no disabled person in, unless the edit says so": [
    ({ issuers }) => ({ keys: [APP], identity: { issuers: [rules(issuers[0], { user_claim: "oid" })] } }),
    async (world, apply) => {
      const [issuer] = world.issuers,
        token = await issuer.token({ email: "ada@example.com", oid: "17" }),
        edit = (more) => apply({ keys: [APP], identity: { issuers: [rules(issuer, more)] } });
      await applies(edit({})); // Nothing is stored about anybody yet.
      await api(world, "PATCH", "/people/ada", { disabled: true });
      const [keep, anew] = await refusal(edit({ user_claim: "email" }), /new ids/);
      assert.deepEqual([keep, await call(world, token)], [{ user_claim: "sub" }, "user_disabled"]);
      await applies(edit({ user_claim: "email", ...anew }));
      await api(world, "PATCH", "/people/ada@example.com", { disabled: true });
      assert.equal(await call(world, token), "user_disabled");
      const [, again] = await refusal(edit({ user_claim: "oid", ...anew }), /new ids/);
      await applies(edit({ user_claim: "oid", ...again }));
      assert.equal(await call(world, token), "served");
    },
  ],

  "a team's tag keeps its spend, also if all the team's keys are stored": [
    tagged("1"),
    async (world, apply) => {
      const { secret } = await api(world, "POST", "/keys", { name: "k", team: "t" });
      await spend(world, secret);
      await refusal(apply(tagged("2")), /would replace centre=1/);
      assert.equal(await call(world, secret), SPENT);
      await applies(apply(tagged("2", "1")));
      assert.equal(await call(world, secret), "served");
    },
  ],

  "a second issuer changes no id of the first one's people": [
    ({ issuers }) => ({ keys: [APP], identity: { issuers: [rules(issuers[0])] } }),
    async (world, apply) => {
      const [first, second] = world.issuers,
        list = (...issuers) => apply({ keys: [APP], identity: { issuers } });
      await api(world, "PATCH", "/people/ada", { disabled: true });
      const [line] = await refusal(list(rules(first), rules(second)), /`user_prefix: ""`/);
      assert.equal(await call(world, await first.token()), "user_disabled");
      await applies(list(rules(first, line), rules(second)));
      assert.deepEqual(
        [await call(world, await first.token()), await call(world, await second.token())],
        ["user_disabled", "served"],
      );
      const [own] = await refusal(list(rules(second)), /new ids/);
      assert.deepEqual(own, { user_prefix: `${second.url}#` });
      await applies(list(rules(second, own)));
    },
  ],

  "an issuer gets an earlier one's people only if the file says that it replaces it": [
    ({ issuers }) => ({ keys: [APP], identity: { issuers: [rules(issuers[0])] } }),
    async (world, apply) => {
      const [, second, third] = world.issuers,
        list = (...issuers) => apply({ keys: [APP], identity: { issuers } });
      await api(world, "PATCH", "/people/ada", { disabled: true });
      await applies(list());
      await refusal(list(rules(second, { user_prefix: "" })), /earlier issuer's people/);
      const [apart, same] = await refusal(list(rules(second)), /earlier issuer's people/);
      await applies(list(rules(second, apart)));
      assert.equal(await call(world, await second.token()), "served");
      await applies(list(rules(third, same)));
      assert.equal(await call(world, await third.token()), "user_disabled");
    },
  ],

  "a key's spend stays with its secret under another name": [
    { keys: [{ ...APP, budget: { daily_usd: 1 } }] },
    async (world, apply) => {
      const renamed = { ...world.sections.keys[0], name: "renamed" },
        id = await keyId(world, "app");
      await spend(world, APP.secret);
      const [keep, anew] = await refusal(apply({ keys: [renamed] }), /the key renamed would get a new id/);
      assert.deepEqual([keep, await call(world, APP.secret)], [{ id }, SPENT]);
      await applies(apply({}));
      await refusal(apply({ keys: [renamed] }), /new id/);
      await applies(apply({ keys: [{ ...renamed, ...keep }] }));
      assert.deepEqual([await keyId(world, "renamed"), await call(world, APP.secret)], [id, SPENT]);
      for (const line of [keep, {}])
        await refusal(
          apply({ workspaces: [{ id: "w" }], keys: [{ ...renamed, ...line, workspace: "w" }] }),
          /`workspace: default`/,
        );
      await applies(apply({ keys: [{ ...renamed, ...anew }] }));
      await spend(world, APP.secret);
    },
  ],

  "a team or a workspace starts from zero only beside the earlier one": [
    {
      workspaces: [{ id: "w", budget: ONE_CALL }],
      teams: [{ id: "t", budget: ONE_CALL }],
      keys: [
        { name: "workspaces", secret: "of-workspaces", workspace: "w" },
        { name: "teams", secret: "of-teams", team: "t" },
      ],
    },
    async (world, apply) => {
      for (const [section, field] of [
        ["workspaces", "workspace"],
        ["teams", "team"],
      ]) {
        const [old] = world.sections[section],
          renamed = { ...old, id: "new" },
          keys = world.sections.keys.map((key) => (key.name === section ? { ...key, [field]: "new" } : key));
        await spend(world, `of-${section}`);
        assert.deepEqual(await refusal(apply({ ...world.sections, keys, [section]: [renamed] }), /would replace/), [
          { id: old.id },
          { display_name: "new" },
        ]);
        await applies(apply({ ...world.sections, keys, [section]: [old, renamed] }));
        await applies(apply({ ...world.sections, [section]: [renamed] }));
        await spend(world, `of-${section}`);
      }
    },
  ],

  "a stored key that was disabled while the file had its secret stays disabled": [
    {},
    async (world, apply) => {
      const { id, secret } = await api(world, "POST", "/keys", { name: "stored" });
      const [line] = await refusal(apply({ keys: [{ name: "app", secret }] }), /secret of the stored key/);
      await refusal(apply({ keys: [{ name: "app", secret, id }] }), /id of a stored key/);
      await applies(apply({ keys: [{ name: "app", secret, ...line }] }));
      await api(world, "PATCH", `/keys/${line.id}`, { disabled: true });
      await applies(apply({}));
      await api(world, "PATCH", `/keys/${id}`, { name: "changed" });
      assert.equal(await call(world, secret), "disabled_api_key");
      await api(world, "PATCH", `/keys/${id}`, { disabled: false });
      assert.equal(await call(world, secret), "served");
    },
  ],
};

// A workspace, a team and a project leave the file and are declared again while the third node is down.
async function missDeclaration(build, returnsWithOldFile) {
  const provider = await startProvider(),
    kinds = ["workspaces", "teams", "projects"],
    route = { name: "all", upstreams: ["https://example.com"], price: { per_call_usd: 1 } },
    tenant = (kind, more) => (kind === "projects" ? { kind: "http", routes: [{ ...route, ...more }] } : more),
    declared = (more) => Object.fromEntries(kinds.map((kind) => [kind, [{ id: "x", ...tenant(kind, more) }]])),
    written = declared({ budget: { monthly_usd: 9 } });
  const amountAt = async (node, kind) => {
    const json = await api(node, "GET", `/${kind}/x`);
    return (json.routes?.[0] ?? json).budget?.monthly_usd ?? null;
  };
  let sections = {};
  const options = { nodes: 3, config: (node) => fileOf(node, provider.url, sections) };
  await withCluster(build, options, async (cluster) => {
    const [first, , third] = cluster.nodes;
    const allHave = async (amount) => {
      await cluster.converged();
      for (const node of cluster.running())
        for (const kind of kinds)
          await until(async () => (await amountAt(node, kind)) === amount, `${node.name} has ${amount} in ${kind}`);
    };
    const edit = async (next, amount) => {
      sections = next;
      for (const node of cluster.running()) await node.reload();
      await allHave(amount);
    };
    for (const kind of kinds)
      await api(first, "POST", `/${kind}`, { id: "x", ...tenant(kind, { budget: { monthly_usd: 7 } }) });
    await until(
      async () =>
        (
          await Promise.all(
            cluster.nodes.flatMap((node) => kinds.map((kind) => admin(node, "GET", `/admin/${kind}/x`))),
          )
        ).every(({ status }) => status === 200),
      "all nodes have the rows",
    );
    await edit(written, 9);
    if (!returnsWithOldFile) await edit(declared(), 7);
    await third.stop();
    await edit({}, 7);
    await edit(declared(), 7);
    if (returnsWithOldFile) sections = written;
    await third.start();
    await cluster.joined();
    await cluster.converged();
    await third.stop();
    await third.start();
    await cluster.joined();
    await edit(declared(), 7);
    await edit(written, 9);
    await edit(declared(), 7);
  }).finally(() => provider.close());
}

const tests = {
  ...Object.fromEntries(
    Object.entries(cases).flatMap(([name, [sections, test]]) =>
      STEPS.map((step) => [
        `${name}, at a ${step}`,
        ({ build }) => withEdits(build, sections, (world) => test(world, world[step])),
      ]),
    ),
  ),

  "a dry run and the editor's check refuse what a reload would": ({ build }) =>
    withEdits(build, { keys: [{ ...APP, budget: ONE_CALL }] }, async (world) => {
      const sections = { keys: [{ ...APP, name: "renamed", budget: ONE_CALL }] };
      const { errors } = await api(world, "POST", "/config/check", {
        text: fileOf(world, world.provider.url, sections),
      });
      world.write(sections);
      for (const why of [errors[0]?.message, (await admin(world, "POST", "/admin/reload/check")).json.error?.message])
        assert.match(`${why}`, /would get a new id/);
    }),

  "reload --file shows a local file's errors and its plan, and applies it": ({ build }) =>
    withEdits(build, { keys: [APP] }, async (world) => {
      const local = `${world.folder}/from-git.yaml`,
        before = fs.readFileSync(world.file, "utf8");
      const send = (teams, ...more) => {
        fs.writeFileSync(local, fileOf(world, world.provider.url, { keys: [APP], teams }));
        const words = ["reload", "--url", world.base, "--admin-key", MASTER_KEY, "--file", local, ...more];
        return run(`${build}/tollgate`, words);
      };
      await api(world, "POST", "/teams", { id: "t", budget: ONE_CALL });
      for (const more of [[], ["--dry-run"]]) {
        const { code, stderr } = await send([{ id: "t", budgit: null }], ...more);
        assert.deepEqual([code, /from-git.yaml:\d+: .*budgit/.test(stderr)], [1, true], stderr);
      }
      const teams = [{ id: "t", budget: null }],
        plan = await send(teams, "--dry-run");
      assert.match(plan.stdout, /added teams.t\n.*\n +teams.t.budget.monthly_usd: 1 -> null\nNothing was applied/);
      assert.deepEqual([plan.code, fs.readFileSync(world.file, "utf8")], [0, before]);
      assert.match((await send(teams)).stdout, /Applied, with 1 change/);
      assert.equal(fs.readFileSync(world.file, "utf8"), fs.readFileSync(local, "utf8"));
      assert.equal(await budgetAt(world, "/teams/t"), null);
    }),

  "a webhook that carries over still cannot reach a private address": ({ build }) =>
    withEdits(build, { private_networks: { allow: ["127.0.0.1/32"] } }, async (world) => {
      const alerts = { webhook_url: `${world.provider.url}/hook` },
        posts = () => world.provider.calls.filter(({ path }) => path === "/hook").length;
      await api(world, "PATCH", "/workspaces/default", { alerts, budget: ONE_CALL });
      await applies(world.reload({ keys: [APP], workspaces: [{ id: "default", display_name: "Declared" }] }));
      await spend(world, APP.secret);
      await until(() => posts() || /private/.test(world.said()), "the alert's fate");
      assert.equal(posts(), 0);
    }),

  async "in a cluster, a new node carries over what the others do"({ build }) {
    const provider = await startProvider(),
      team = "/teams/t",
      stored = { budget: { daily_usd: 5, monthly_usd: 7 } };
    let sections = {};
    const options = { nodes: 1, config: (node) => fileOf(node, provider.url, sections) };
    const amounts = async (node) => {
      const { daily_usd, monthly_usd } = (await api(node, "GET", team)).budget;
      return `${daily_usd} ${monthly_usd}`;
    };
    await withCluster(build, options, async (cluster) => {
      const edit = async (teams, expected) => {
        sections = { teams };
        for (const node of cluster.nodes) await node.reload();
        for (const node of cluster.nodes) assert.equal(await amounts(node), expected, node.name);
      };
      const join = async (expected) => {
        const node = await (await cluster.add()).start();
        await cluster.joined();
        await until(async () => (await amounts(node)) === expected, `${node.name} has ${expected}`);
        await node.stop();
        await node.start();
        assert.equal(await amounts(node), expected);
      };
      await api(cluster.nodes[0], "POST", "/teams", { id: "t", ...stored });
      await edit([{ id: "t", budget: { daily_usd: 6 } }], "6 7");
      await edit([{ id: "t" }], "5 7");
      await edit([{ id: "t", budget: { daily_usd: null } }], "null 7");
      await join("null 7");
      await edit([], "5 7");
      await edit([{ id: "t" }], "5 7");
      await join("5 7");
      for (const node of cluster.nodes) assert.equal(await amounts(node), "5 7", node.name);
    }).finally(() => provider.close());
  },

  ...Object.fromEntries(
    ["the present file", "its old file"].map((file) => [
      `a node that missed a new declaration removes nothing that carries over, if it returns with ${file}`,
      ({ build }) => missDeclaration(build, file === "its old file"),
    ]),
  ),
};

export const suites = [{ name: "edits of the file", open: (build) => ({ build, close() {} }), tests }];
