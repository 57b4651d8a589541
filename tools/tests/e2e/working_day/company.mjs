// Plays a day straight to the providers, or through gateways that are set up with the manual's own commands and settings.
// Every timeout, retry and breaker keeps its default.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { openClock } from "../../clock/clock.mjs";
import { blocks, read } from "../docs/pages.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { SERVICE_KEY, startMeteredAzure } from "../support/guard_services.mjs";
import { MASTER_KEY, postAndRead, run, startMock, temporaryFolder } from "../support/harness.mjs";
import { discovery, startIssuer } from "../support/issuers.mjs";
import { playDay } from "./agents.mjs";
import { SEATS } from "./draw.mjs";

const ROLLOUT = read("docs/rollout.md").replaceAll("\\\n", ""),
  AGENTS = read("docs/coding-agents.md").replaceAll("\\\n", "");
const flagsOf = (page, command) => page.split(`tollgate ${command} `)[1].split(/[|\n]/)[0].trim().split(/ +/);
const TEAM_FLAGS = flagsOf(ROLLOUT, "teams create search --display-name Search");
const KEY_FLAGS = [...flagsOf(AGENTS, "keys create --name agent"), ...flagsOf(AGENTS, "keys update agent")];
const amountOf = (flags, name) => Number(flags[flags.indexOf(name) + 1]);

export const KEY_TPM = amountOf(KEY_FLAGS, "--tpm");

// Each person has a budget for Opus. Where they call it at Anthropic, that is the one of which `leftUsd` is left.
const opusBudget = (usd) => `*opus*=${usd}`;
const TEAM_POLICIES = ["--user-model-monthly-usd", opusBudget(100)],
  MASKED_TEAM_POLICIES = ["--pii-detection", "true", "--pii-action", "mask"];
const knowsPolicies = (node) => fs.readFileSync(`${node.build}/tollgate`).includes("user-model-monthly-usd"); // 0.6.0 does not

// A person's budget, and the least that applies to their session.
export const budgetUsd = ({ signsIn, leftUsd }) =>
  leftUsd ?? (signsIn ? amountOf(TEAM_FLAGS, "--user-monthly-usd") : amountOf(KEY_FLAGS, "--daily-usd"));
export const moneyUsd = (person) =>
  Math.min(budgetUsd(person), amountOf(person.signsIn ? TEAM_FLAGS : KEY_FLAGS, "--run-budget-usd"));

// `conditions` are the providers' `quotas` and `troubles`. Without them, the providers are kind.
const mockArgsOf = (conditions) => [
  ...["--pace", "--prompt-cache-seconds", "300", ...(conditions ? ["--bind-thinking"] : [])],
  ...(conditions?.quotas ?? []).flatMap(([model, tokens]) => ["--quota", `${model}=${tokens}`]),
  ...(conditions?.troubles ?? []).flatMap(({ models, fromS, seconds, percent, status }) =>
    models.flatMap((model) => ["--trouble", [model, fromS, seconds, percent, status].join()]),
  ),
];
const MASKING = { pii_detection_enabled: true, pii_action: "mask" },
  SHARDS = 2;
const ACCOUNTS = ["first-account", "second-account"],
  BEDROCK_KEY = "bedrock-api-key-mock";
const DAY_MS = 86400000,
  MORNING_MS = (Math.floor(Date.now() / DAY_MS) + 2) * DAY_MS + 8 * 3600000;

// The attempts that the providers have billed, and those that they have refused.
function notesOf(mock) {
  const lines = mock.child.output().split("\n");
  const startingWith = (lead) =>
    lines
      .filter((line) => line.startsWith(`${lead}{`))
      .map((line) => JSON.parse(line.slice(lead.length)))
      .map((line) => ({ ...line, atS: (line.at_ms - MORNING_MS) / 1000 }));
  return { bill: startingWith(""), refusals: startingWith("refused ") };
}

// With GATEWAY, a folder that has that program beside this build's simulator.
function gatewayBuildOf(build, keep) {
  if (!process.env.GATEWAY) return build;
  const folder = temporaryFolder();
  fs.symlinkSync(fs.realpathSync(process.env.GATEWAY), `${folder}/tollgate`);
  fs.symlinkSync(`${build}/mockllm`, `${folder}/mockllm`);
  return keep(folder, () => fs.rmSync(folder, { recursive: true }));
}

// `body` gets a function that opens something, which is closed afterwards.
async function withOpened(body) {
  const closers = [];
  try {
    return await body((opened, close = () => opened.close()) => closers.unshift(close) && opened);
  } finally {
    for (const close of closers) await close();
  }
}

// A gateway may still read on for a client that has left. Alerts and the nodes' totals then take some seconds.
async function letSettle(clock, mock) {
  while ((await mock.stats()).active) await clock.sleep(10);
  await clock.sleep(15);
}

export const playDirectly = (build, { people, conditions, accounts = ACCOUNTS }) =>
  withOpened(async (keep) => {
    const clock = keep(await openClock(build, MORNING_MS)),
      mock = await startMock(build, 0, mockArgsOf(conditions), clock.env);
    keep(mock, mock.stop);
    const outcomes = await playDay(clock, people, ({ index, seat: { provider, directly } }, session) => {
      const account = accounts[(index + session) % accounts.length],
        atBedrock = provider === "converse" || provider === "invoke";
      const credential =
        provider === "anthropic"
          ? { "x-api-key": account }
          : { authorization: `Bearer ${atBedrock ? BEDROCK_KEY : account}` };
      return { nextBase: () => mock.base, credential, atBedrock, agent: directly };
    });
    await letSettle(clock, mock);
    return { outcomes, ...notesOf(mock), troubles: conditions.troubles };
  });

async function startWebhook() {
  const alerts = [],
    server = http.createServer(async (request, response) => {
      alerts.push(JSON.parse(Buffer.concat(await request.toArray())));
      response.end();
    });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    alerts,
    url: `http://127.0.0.1:${server.address().port}/`,
    close: () => server.close().closeAllConnections(),
  };
}

function guardrailsOf(azure) {
  const [hook] = read("docs/guardrails.md").match(/\{ kind: azure.*/);
  return `guardrails: ${JSON.stringify(MASKING).replace("{", `{ hooks: [${hook.replace(/https:[^"]+/, azure.url)}], `)}`;
}

const linesOf = (sections) => Object.entries(sections).map(([name, value]) => `${name}: ${JSON.stringify(value)}`);

function modelsOf(people) {
  const seats = new Map(
    people.flatMap(({ seat }) => [seat, seat.fallback ?? []].flat()).map((seat) => [seat.model, seat]),
  );
  return [...seats].map(([id, { provider, fallback }]) => ({ id, provider, fallback: fallback && [fallback.model] }));
}

function configurationOf(node, { people, teams, issuer, webhook, azure, estimates }) {
  const credentials = ACCOUNTS.map((name) => ({ name, api_key: name }));
  const bedrock = {
    kind: "bedrock",
    base_url: node.mock.base,
    credentials: [{ api_key: BEDROCK_KEY, region: "us-east-1" }],
  };
  const knowsInvoke = fs.readFileSync(`${node.build}/tollgate`).includes("claude_api"); // 0.4.0 has only Converse
  const sections = {
    listen: [{ address: `127.0.0.1:${node.port}` }],
    admin: { master_key: MASTER_KEY },
    data_dir: node.store,
    shards: SHARDS,
    telemetry: { metrics: false },
    ...(!estimates && { reservations: "worst_case" }),
    alerts: { webhook_url: webhook.url },
    workspaces: [{ id: "default", alerts: { threshold_percent: 80, webhook_url: webhook.url } }],
    providers: [
      ...["anthropic", "openai"].map((kind) => ({ name: kind, kind, base_url: `${node.mock.base}/v1`, credentials })),
      { name: "converse", ...bedrock },
      { name: "invoke", ...bedrock, ...(knowsInvoke && { claude_api: "invoke" }) },
      ...(azure
        ? [{ name: "azure", kind: "azure", base_url: azure.url, credentials: [{ api_key: SERVICE_KEY }] }]
        : []),
    ],
    models: modelsOf(people),
  };
  const signIn = blocks(ROLLOUT)
    .find(({ kind }) => kind.startsWith("yaml"))
    .text.replace(/issuer: \S+/, `issuer: ${issuer.url}`)
    .replace(/^.*team: search.*\n/m, (rule) => teams.map((team) => rule.replaceAll("search", team)).join(""))
    .replace("[search]", `[${teams[0]}]`);
  return [...linesOf(sections), ...(azure ? [guardrailsOf(azure)] : []), signIn].join("\n");
}

async function command(node, ...words) {
  const { code, stdout, stderr } = await run(`${node.build}/tollgate`, words, {
    TOLLGATE_URL: node.base,
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  });
  assert.equal(code, 0, `tollgate ${words.join(" ")}: ${stderr}`);
  return stdout;
}

async function virtualKeyOf(node, { name, team, isMasked }, hasPolicies) {
  const made = await command(node, "keys", "create", "--name", name, "--team", team, ...KEY_FLAGS);
  if (isMasked && !(hasPolicies && team === "masked")) {
    const { status, text } = await node.admin("PATCH", `/admin/keys/${made.match(/vk_\w+/)[0]}`, {
      guardrails: MASKING,
    });
    assert.equal(status, 200, text);
  }
  return made.match(/^secret: (.*)/m)[1];
}

async function personalKeyOf(node, issuer, { name, team, leftUsd, seat }, hasPolicies) {
  const token = await issuer.token({
    sub: name,
    email: `${name}@example.com`,
    groups: [team],
    exp: MORNING_MS / 1000 + 3600,
  });
  const { status, text } = await postAndRead(node, "/v1/me/keys", { name: "agent" }, { key: token });
  assert.equal(status, 201, text);
  const isOfOpus = hasPolicies && seat.model === SEATS.anthropic.model && !seat.fallback;
  const flags = isOfOpus ? ["--model-monthly-usd", opusBudget(leftUsd)] : ["--monthly-usd", `${leftUsd}`];
  if (leftUsd) await command(node, "people", "update", `${name}@example.com`, ...flags);
  return JSON.parse(text).secret;
}

async function budgetsOf(node, query = "") {
  const { data, next_cursor: cursor } = (await node.admin("GET", `/admin/budgets${query}`)).json;
  return cursor ? [...data, ...(await budgetsOf(node, `?cursor=${encodeURIComponent(cursor)}`))] : data;
}

async function booksOf(node) {
  const [header, ...rows] = (await command(node, "statement", new Date(MORNING_MS).toISOString().slice(0, 7)))
    .trim()
    .split("\n")
    .map((line) => line.split(","));
  const teams = (await budgetsOf(node)).filter(({ scope }) => scope === "team");
  const teamOf = (row) => JSON.parse(row[header.indexOf("team")]);
  assert.deepEqual(
    rows.map(teamOf).filter((team) => !teams.some(({ id }) => id === team)),
    [],
    "each row is a team's",
  );
  return teams.map((budget) => ({
    team: budget.id,
    spendUsd: Number(rows.find((row) => teamOf(row) === budget.id)?.[header.indexOf("spend_usd")] ?? 0),
    heldUsd: budget.unaccounted_usd + budget.reserved_usd,
  }));
}

// A balancer sends each request to the next node. After `restartS`, a new process takes over from the first node.
export const playThrough = (build, { people, conditions }, nodes, { measure, hasService, restartS, estimates }) =>
  withOpened(async (keep) => {
    const clock = keep(await openClock(build, MORNING_MS)),
      issuer = keep(await startIssuer()),
      webhook = keep(await startWebhook());
    const teams = [...new Set(people.map(({ team }) => team))],
      keys = new Map(),
      azure = hasService && keep(await startMeteredAzure(clock));
    const cluster = keep(
      await openCluster(gatewayBuildOf(build, keep), {
        nodes,
        voters: nodes > 1,
        env: clock.env,
        mockEnv: clock.env,
        mockArgs: mockArgsOf(conditions),
        cluster: { enabled: nodes > 1, max_nodes: 4, lease_wait_ms: undefined },
        config: (node) => configurationOf(node, { people, teams, issuer, webhook, azure, estimates }),
      }),
    );
    const [first] = cluster.nodes;
    await discovery(first);
    for (const owner of [{}, { workspace: "default" }]) await first.admin("POST", "/admin/alerts/test", owner);
    assert.deepEqual(
      webhook.alerts.splice(0).map(({ type }) => type),
      ["test", "test"],
      "both webhooks work",
    );
    const hasPolicies = knowsPolicies(first);
    for (const team of teams) {
      const policies = [...TEAM_POLICIES, ...(team === "masked" ? MASKED_TEAM_POLICIES : [])];
      await command(first, "teams", "create", team, ...TEAM_FLAGS, ...(hasPolicies ? policies : []));
    }
    for (const person of people)
      keys.set(
        person,
        await (person.signsIn
          ? personalKeyOf(first, issuer, person, hasPolicies)
          : virtualKeyOf(first, person, hasPolicies)),
      );
    let requestCount = 0;
    const nextBase = () => cluster.nodes[requestCount++ % nodes].base;
    const restarted =
      restartS &&
      clock
        .sleep(restartS)
        .then(() => first.handOver())
        .then(clock.nowS);
    const outcomes = await playDay(
      clock,
      people,
      (person) => ({
        nextBase,
        credential: { authorization: `Bearer ${keys.get(person)}` },
        stopsAtRefusal: estimates,
      }),
      measure,
    );
    await letSettle(clock, cluster.mock);
    return {
      outcomes,
      ...notesOf(cluster.mock),
      threads: nodes * SHARDS,
      alerts: [...webhook.alerts],
      books: await booksOf(first),
      azure,
      estimates,
      restartedS: await restarted,
    };
  });

// One thread with default settings and no budget, before one account at Anthropic. Each person has a key.
export const playThroughPlainGateway = (build, { people, conditions, accounts: [account] }, measure) =>
  withOpened(async (keep) => {
    const clock = keep(await openClock(build, MORNING_MS)),
      secretOf = ({ name }) => `secret-for-tests-of-${name}`;
    const sectionsOf = (node) => ({
      listen: [{ address: `127.0.0.1:${node.port}` }],
      admin: { master_key: MASTER_KEY },
      data_dir: node.store,
      shards: 1,
      providers: [
        { name: "anthropic", kind: "anthropic", base_url: `${node.mock.base}/v1`, credentials: [{ api_key: account }] },
      ],
      models: modelsOf(people),
      keys: people.map((person) => ({ name: person.name, secret: secretOf(person) })),
    });
    const { nodes, mock } = keep(
      await openCluster(gatewayBuildOf(build, keep), {
        nodes: 1,
        env: clock.env,
        mockEnv: clock.env,
        mockArgs: mockArgsOf(conditions),
        cluster: { enabled: false },
        config: (node) => linesOf(sectionsOf(node)).join("\n"),
      }),
    );
    const targetOf = (person) => ({ nextBase: () => nodes[0].base, credential: { "x-api-key": secretOf(person) } });
    const outcomes = await playDay(clock, people, targetOf, measure);
    await letSettle(clock, mock);
    return { outcomes, ...notesOf(mock), threads: 1 };
  });
