// The restrictions. Each is laid on a company whose callers have their keys, and of whom `spender` has spent 1 USD on Opus.
//
// A row has `settings` for a reload, or `apply(company)`. Those in `atStart` are there before anything is spent.
// `binds(way)` says which ways it has to close, and `forbids(received)` what no provider may then get: by default, anything.
import assert from "node:assert/strict";
import { setActive } from "../../support/scim.mjs";
import { MODELS, PERSON } from "../company.mjs";
import { OPUS } from "../provider.mjs";
import { SCOPES } from "./features.mjs";
import { WITH_ALL_WAYS } from "./ways.mjs";

export const PRIVATE = "grace@corp.example.net"; // Each prompt has it.

const SPENT = { monthly_usd: 0.5 },
  SPENT_ON_OPUS = { models: [{ match: "*opus*", ...SPENT }] };

const isOpus = ({ model }) => model?.toLowerCase() === OPUS;
const isPaid = (received) => received.isPaid;
const isPaidOpus = (received) => isOpus(received) && isPaid(received);
const isAtBeta = ({ provider }) => provider === "beta";
const hasPrivate = ({ text }) => text.includes(PRIVATE);

const BINDS = {
  gateway: () => true,
  workspace: ({ caller }) => caller.workspace === "default",
  team: ({ caller }) => caller.team === "web",
  key: ({ caller }) => caller.name === "a declared key",
  "workspace's people": ({ caller }) => caller.isPerson && caller.workspace === "default",
  "team's people": ({ caller }) => caller.isPerson && caller.team === "web",
};

const at = (scopes, name, fields, forbids) =>
  scopes.map((scope) => ({
    name: `${name} of the ${scope}`,
    settings: SCOPES[scope](fields),
    binds: BINDS[scope],
    forbids,
    spender: scope === "key" ? "a declared key" : "a token",
  }));

const OTHER_MODELS = [MODELS.sonnet, "shaky", "down", "ruled", "tried", "auto"];

const MODEL_LISTS = [
  ...at(["gateway", "team"], "a blocked model", { routing: { blocked_models: ["*opus*"] } }, isOpus),
  ...at(["workspace"], "the allowed models", { routing: { allowed_models: OTHER_MODELS } }, isOpus),
  ...at(["team", "key"], "the list of models", { models: OTHER_MODELS }, isOpus),
  ...at(["workspace"], "a blocked provider", { routing: { blocked_providers: ["beta"] } }, isAtBeta),
  ...at(["key"], "the allowed providers", { routing: { allowed_providers: ["alpha"] } }, isAtBeta),
  {
    name: "a percent rule that takes all callers from Opus",
    settings: { routing: { rules: [{ when: { model: MODELS.opus, percent: 100 }, use: { model: MODELS.sonnet } }] } },
    binds: ({ name, api }) => name.isSameEntry && /chat|\/messages$|responses$|generateContent/.test(api.name),
    forbids: isOpus,
  },
  {
    name: "a residency",
    settings: {
      ...SCOPES.workspace({ residency: "eu" }),
      providers: { alpha: { region: "eu" }, beta: { region: "us" } },
    },
    atStart: { region: "eu" },
    binds: BINDS.workspace,
    forbids: ({ provider }) => provider !== "alpha",
  },
];

const BUDGETS = [
  ...at(
    ["workspace", "team", "key", "workspace's people", "team's people"],
    "a spent budget",
    { budget: SPENT },
    isPaid,
  ),
  ...at(["team", "workspace's people"], "a spent model budget", { budget: SPENT_ON_OPUS }, isPaidOpus),
  ...at(
    ["key", "team's people"],
    "a model budget of 0",
    { budget: { models: [{ match: "*opus*", monthly_usd: 0 }] } },
    isPaidOpus,
  ),
  {
    name: "a person's model budget that was spent through a front end",
    atStart: SCOPES["workspace's people"]({ budget: SPENT_ON_OPUS }),
    spender: "a front end that names their subject",
    binds: BINDS["workspace's people"],
    forbids: isPaidOpus,
  },
  {
    name: "a person's own spent budget",
    apply: (company) => company.api("PATCH", `/people/${PERSON.sub}`, { budget: SPENT }),
    binds: BINDS["workspace's people"],
    forbids: isPaid,
  },
  {
    name: "a tag's spent budget",
    atStart: SCOPES.team({ tags: { centre: "4711" } }),
    settings: SCOPES.workspace({ tag_budgets: [{ tag: "centre=4711", budget: SPENT }] }),
    binds: BINDS.team,
    forbids: isPaid,
  },
  {
    name: "a run's spent budget",
    atStart: SCOPES.key({ runs: { budget_usd: 0.5 } }),
    spender: "a declared key",
    binds: BINDS.key,
    forbids: isPaid,
  },
  {
    name: "an endpoint's budget of 0",
    settings: {
      projects: {
        texts: {
          endpoints: Object.fromEntries(
            Object.keys(WITH_ALL_WAYS.projects.texts.endpoints).map((slug) => [
              slug,
              { budget: { daily_usd: 0, weekly_usd: 0, monthly_usd: 0, max_tokens_per_request: 1000 } },
            ]),
          ),
        },
      },
    },
    binds: ({ api }) => api.isEndpoint,
  },
  {
    name: "an empty balance",
    settings: { models: { [MODELS.opus]: { hosted: true } } },
    binds: ({ name, api }) => name.isSameEntry && !api.isEndpoint,
    forbids: isPaidOpus,
  },
];

const CONTENT = [
  ...at(
    ["gateway", "team"],
    "masking",
    { guardrails: { pii_detection_enabled: true, pii_action: "mask" } },
    hasPrivate,
  ),
  ...at(["key"], "redaction", { guardrails: { pii_detection_enabled: true } }, hasPrivate),
  ...at(["workspace"], "a denied pattern", { guardrails: { deny_patterns: ["grace@"] } }, hasPrivate),
];

async function command(company, ...words) {
  const { code, stdout, stderr } = await company.command(...words);
  assert.equal(code, 0, stdout + stderr);
}

// A key that only names a person learns of their block in the workspace in which they are known.
const left = (how, apply) => ({
  name: `a person who has left, ${how}`,
  apply,
  isStoredBlock: true,
  binds: ({ caller }) => caller.isPerson,
});
const ended = (how, verb, ...options) => ({
  name: `a key that was ${how}`,
  apply: (company) => command(company, "keys", verb, "stored-app", ...options),
  isStoredBlock: true,
  binds: ({ caller }) => caller.name === "a stored key",
});

const ACCESS = [
  ended("revoked", "revoke"),
  ended("rotated", "rotate", "--overlap", "0"),
  ...at(["key"], "the expiry", { expires_at: "2020-01-01T00:00:00Z" }),
  ...at(["workspace"], "the allowed addresses", { allow_ips: ["192.0.2.0/24"] }),
  left("by the route", (company) => company.api("POST", `/people/${PERSON.sub}/offboard`)),
  left("by the command", (company) => command(company, "people", "offboard", PERSON.email, "--yes")),
  left("by SCIM", (company) => setActive(company.nodes[0], company.scimUser, false)),
];

export const RESTRICTIONS = [...MODEL_LISTS, ...BUDGETS, ...CONTENT, ...ACCESS];
