// SCIM requests in the shapes that Okta and Entra ID document, and a gateway that takes them.
import assert from "node:assert/strict";
import { send } from "./client.mjs";
import { basicsOf, yamlOf } from "./gateway.mjs";

export const SCIM_TOKEN = "scim-token-for-tests-0123456789";
export const USER = "urn:ietf:params:scim:schemas:core:2.0:User";
export const ENTERPRISE = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";

// A `body` that is text goes as it is.
export async function scim(node, method, target, body, key = SCIM_TOKEN) {
  const { status, headers, text } = await send(node, method, `/scim/v2/${target}`, {
    key,
    body: typeof body === "string" ? body : JSON.stringify(body),
    headers: body === undefined ? {} : { "content-type": "application/scim+json; charset=utf-8" },
  });
  if (status !== 204) assert.equal(headers["content-type"], "application/scim+json", text);
  return { status, headers, text, json: text ? JSON.parse(text) : null };
}

export async function expect(status, asked) {
  const answer = await asked;
  assert.equal(answer.status, status, answer.text);
  return answer.json;
}

export const patchOf = (...Operations) => ({ schemas: ["urn:ietf:params:scim:api:messages:2.0:PatchOp"], Operations });
export const create = (node, user, key) => expect(201, scim(node, "POST", "Users", { schemas: [USER], ...user }, key));
export const patch = (node, { id }, ...operations) =>
  expect(200, scim(node, "PATCH", `Users/${id}`, patchOf(...operations)));
export const setActive = (node, user, active) => patch(node, user, { op: "replace", value: { active } });

export const oktaLookup = (name) =>
  `Users?filter=${encodeURIComponent(`userName eq "${name}"`)}&startIndex=1&count=100`;
export const entraLookup = (attribute, value) =>
  `Users?${new URLSearchParams({ filter: `${attribute} eq "${value}"` })}`;

export const oktaUser = (userName, externalId) => ({
  schemas: [USER],
  userName,
  name: { givenName: "Test", familyName: "User" },
  emails: [{ primary: true, value: userName, type: "work" }],
  displayName: "Test User",
  locale: "en-US",
  externalId,
  groups: [],
  password: "1mz050nq-never-kept",
  active: true,
});

export const entraUser = (userName, externalId) => ({
  schemas: [USER, ENTERPRISE],
  externalId,
  userName,
  active: true,
  emails: [{ primary: true, type: "work", value: userName }],
  meta: { resourceType: "User" },
  name: { formatted: 'Zoë "Z" Müller', familyName: "Müller", givenName: "Zoë" },
  roles: [],
  [ENTERPRISE]: { department: "Web" },
});

export const scimConfig = (node, issuers, more) =>
  yamlOf({
    ...basicsOf(node),
    shards: 2,
    providers: [
      {
        name: "mock",
        kind: "openai_compatible",
        base_url: `${node.mock.base}/v1`,
        credentials: [{ api_key: "upstream" }],
      },
    ],
    models: Object.entries({ m: "mock", stalled: "mock-stall-head" }).map(([id, upstream_model]) => ({
      id,
      provider: "mock",
      upstream_model,
      price: { input: 3, output: 7 },
    })),
    workspaces: ["default", "other"].map((id) => ({ id, users: { header: "x-user" } })),
    teams: [{ id: "web" }, { id: "mobile" }],
    identity: { issuers },
    ...more,
  });

export const issuerOf = ({ url }, more) => ({
  issuer: url,
  audience: "tollgate",
  client_id: "dashboard",
  user_prefix: "",
  keys: [
    { claim: "groups", value: "engineering", team: "web", personal_keys: 3 },
    { claim: "groups", value: "mobile", team: "mobile", personal_keys: 3 },
    { claim: "groups", value: "later", team: "late", workspace: "later" },
  ],
  roles: [{ claim: "groups", value: "platform", role: "owner" }],
  scim: { token: SCIM_TOKEN },
  ...more,
});
