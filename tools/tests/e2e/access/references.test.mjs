// Nothing that is in use is removed unasked, whoever uses it, and the status names what is dead.
import assert from "node:assert/strict";
import fs from "node:fs";
import { admin } from "../support/admin.mjs";
import { ask, must, outcome, tokenOf } from "../support/bounds_world.mjs";
import { basicsOf } from "../support/gateway.mjs";
import { MASTER_KEY, run } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";

const provider = (world, name, more) => ({
  name,
  kind: "openai_compatible",
  base_url: `${world.a.url}/v1`,
  credentials: [{ name: "a", api_key: `hidden-key-of-${name}` }],
  ...more,
});
const model = (id, at) => ({ id, provider: at, price: { input: 1, output: 1 } });
const without = (world) => ({ providers: [provider(world, "stays")], models: [model("kept", "stays")], teams: [] });
const whole = (world) => ({
  providers: [provider(world, "stays"), provider(world, "goes", { region: "far" })],
  models: [model("kept", "stays"), model("lost", "goes")],
  teams: [{ id: "leaving" }],
});

const nested = (field, value) => field.split(".").reduceRight((inner, name) => ({ [name]: inner }), value);
const ROUTING = {
  default_model: "lost",
  fallback_chain: ["lost"],
  allowed_providers: ["goes"],
  blocked_providers: ["goes"],
};
const OWN_ROUTING = Object.fromEntries(Object.entries(ROUTING).map(([name, value]) => [`routing.${name}`, value]));
const OVERRIDES = { ...OWN_ROUTING, "cache.semantic.embedding_model": "lost" };
// By the schema of each stored object: its fields that name a provider, a model or a team, with a value that will be dead.
const REFERENCES = {
  Key: { team: "leaving", ...OVERRIDES },
  Workspace: { residency: "far", ...OVERRIDES },
  Connection: { provider: "goes" },
  Project: {
    "endpoints.model": "lost",
    "endpoints.failover": ["goes/a"],
    "endpoints.rules.use.model": "lost",
    "endpoints.cache.semantic.embedding_model": "lost",
  },
  Routing: ROUTING,
  Cache: { "semantic.embedding_model": "lost" },
  Team: OWN_ROUTING,
  Token: {},
  PersonalKey: {},
  Person: {},
  Guardrail: {},
};
const MAY_REFER = /model|provider|team|fallback_chain|failover|residency|credential/;
const NO_REFERENCES = [
  /(^|\.|allowed_|blocked_|exclude_|unmatched_)models(\.match)?$/, // patterns, which may match nothing
  /^Routing (rules|breaker)\./, // Only the file has these, and its own check sees them.
  /^(Token teams|PersonalKey team)$/, // They are meant to end with their team.
  /^Routing (baseline_model|trials\.)/, // They serve measurements, and no call depends on them.
  /rules\.when\./, // conditions
];

function fieldsOf(schemas, schema, path = []) {
  if (schema.$ref) return fieldsOf(schemas, schemas[schema.$ref.split("/").at(-1)], path);
  const parts = schema.anyOf ?? schema.oneOf ?? schema.allOf ?? (schema.items && [schema.items]);
  if (parts) return parts.flatMap((part) => fieldsOf(schemas, part, path));
  if (schema.properties)
    return Object.entries(schema.properties).flatMap(([name, part]) => fieldsOf(schemas, part, [...path, name]));
  return [schema.type].flat().includes("string") ? [path.join(".")] : [];
}

let serial = 0;

// Stores one reference. Resolves with the object's path, and the method and body that end the reference.
async function store(world, schema, field, value) {
  const id = `o${++serial}`,
    body = nested(field, value);
  if (schema === "Routing" || schema === "Cache") {
    const path = `/admin/${schema.toLowerCase()}`;
    await must(admin(world, "PATCH", path, body));
    return [path, "PATCH", { [field.split(".")[0]]: null }];
  }
  const { rules, ...endpoint } = body.endpoints ?? {};
  const bodies = {
    Key: { name: id, ...body },
    Workspace: { id, ...body },
    Team: { id, ...body },
    Connection: { name: id, api_key: "own", ...body },
    Project: {
      id,
      endpoints: [{ slug: "e", model: "kept", ...endpoint, ...(rules && { rules: [{ when: {}, ...rules }] }) }],
    },
  };
  const list = `/admin/${schema.toLowerCase()}s`;
  return [`${list}/${(await must(admin(world, "POST", list, bodies[schema]))).id}`, "DELETE"];
}

async function change(world, sections, query = "") {
  const { version } = await must(admin(world, "GET", "/admin/config"));
  const changes = Object.entries(sections).map(([name, value]) => ({ op: "set", path: [name], value }));
  return admin(world, "PATCH", `/admin/config${query}`, { version, changes });
}
const dead = async (world) => (await must(admin(world, "GET", "/admin/status"))).dead_references;
const tollgate = (world, line) =>
  run(`${world.build}/tollgate`, line.split(" "), {
    TOLLGATE_URL: `http://127.0.0.1:${world.port}`,
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  });

// Tries to serve `sections` as the dashboard's forms do, by `tollgate reload --file`, and by editing the file.
// Resolves with the three refusals.
async function refusalsOf(world, sections) {
  const before = fs.readFileSync(world.file, "utf8"),
    local = `${world.folder}/local.yaml`;
  const { document } = await must(admin(world, "GET", "/admin/config"));
  const next = JSON.stringify({ ...document, ...basicsOf(world), keys: [], ...sections });
  const told = [(await change(world, sections)).json.error?.message];
  fs.writeFileSync(local, next);
  const { code, stderr } = await tollgate(world, `reload --file ${local} --yes`);
  told.push(code === 1 ? stderr : null);
  fs.writeFileSync(world.file, next);
  told.push((await admin(world, "POST", "/admin/reload")).json.error?.message);
  fs.writeFileSync(world.file, before);
  return told;
}

const tests = {
  async "the walk has every field of a stored object that names a provider, a model or a team"(world) {
    const { schemas } = (await must(admin(world, "GET", "/openapi.json"))).components;
    for (const [name, walked] of Object.entries(REFERENCES)) {
      const fields = fieldsOf(
        schemas,
        schemas[`${name}Settings`] ?? schemas[`${name}Patch`] ?? schemas[`${name}Input`] ?? schemas[name],
      ).filter(
        (field) =>
          MAY_REFER.test(field) &&
          !NO_REFERENCES.some((pattern) => pattern.test(`${name} ${field}`) || pattern.test(field)),
      );
      assert.deepEqual([...new Set(fields)].sort(), Object.keys(walked).sort(), name);
    }
  },

  async "each reference refuses the removal in all three ways, is named when that is forced, and then blocks nothing"(
    world,
  ) {
    for (const [schema, fields] of Object.entries(REFERENCES))
      for (const [field, value] of Object.entries(fields)) {
        await must(change(world, whole(world)));
        const [path, ...end] = await store(world, schema, field, value);
        const refused = await change(world, without(world));
        assert.equal(outcome(refused), "409 in_use", `${schema} ${field}`);
        for (const message of await refusalsOf(world, without(world)))
          assert.ok(message?.includes(` in ${field}`), `${schema} ${field}: ${message}`);
        assert.deepEqual(await dead(world), []);
        await must(change(world, without(world), "?force=true"));
        assert.deepEqual(
          (await dead(world)).map((each) => each.field),
          [field],
        );
        await must(admin(world, "POST", "/admin/reload"));
        if (schema === "Project") await must(admin(world, "PUT", `${path}/endpoints/other`, { model: "kept" }));
        if (schema === "Key" && field !== "team") await must(admin(world, "PATCH", path, { disabled: true }));
        await must(admin(world, end[0], path, end[1]));
        assert.deepEqual(await dead(world), []);
      }
  },

  async "a removed credential and a shorter list of models block no reload, and a dead name no start"(world) {
    let listed = ["one", "two"];
    world.a.handle = (_, response) =>
      response
        .setHeader("content-type", "application/json")
        .end(JSON.stringify({ data: listed.map((id) => ({ id })) }));
    const withWildcard = { ...whole(world), models: [model("kept", "stays"), { id: "goes/*", provider: "goes" }] };
    await must(change(world, withWildcard));
    await must(
      admin(world, "POST", "/admin/projects", {
        id: "p",
        endpoints: [{ slug: "e", model: "goes/two", failover: ["stays/a"] }],
      }),
    );
    assert.equal(outcome(await change(world, { models: [model("kept", "stays")] })), "409 in_use");
    listed = ["one"];
    const renamed = provider(world, "stays", { credentials: [{ name: "b", api_key: "new" }] });
    await must(change(world, { providers: [renamed, withWildcard.providers[1]] }));
    assert.deepEqual(
      (await dead(world)).map(({ target, missing }) => `${target} ${missing}`),
      ["model goes/two", "credential stays/a"],
    );
    await world.restart();
    assert.equal((await dead(world))[0].missing, "goes/two");
    await must(admin(world, "DELETE", "/admin/projects/p"));
  },

  async "each user in the file is named, by the API, by the command and by a reload"(world) {
    const share = (from, to) => ({ rules: [{ when: { model: from, percent: 10 }, use: { model: to } }] });
    const fallsBack = { ...model("kept", "stays"), fallback: ["lost"] };
    const NO_USERS = { routing: {}, cache: {} };
    for (const [sections, user, staying] of [
      [{ routing: share("kept", "lost") }, "routing.rules[1].use.model"],
      [{ routing: share("lost", "kept") }, "rules.when.model"],
      [{ routing: { default_model: "lost" } }, "routing.default_model"],
      [{ routing: { fallback_chain: ["kept", "lost"] } }, "routing.fallback_chain[2]"],
      [{ routing: { allowed_providers: ["goes"] } }, "routing.allowed_providers[1]"],
      [{ cache: { semantic: { embedding_model: "lost" } } }, "cache.semantic.embedding_model"],
      [{}, "models[lost].provider", { models: whole(world).models }],
      [{ models: [fallsBack, model("lost", "goes")] }, "models[kept].fallback", { models: [fallsBack] }],
    ]) {
      const rest = { ...NO_USERS, ...sections };
      await must(change(world, { ...whole(world), ...rest }));
      const told = await refusalsOf(world, { ...without(world), ...staying });
      for (const message of told) assert.ok(message?.includes(user), `${user}: ${message}`);
    }
    await must(change(world, NO_USERS));
  },

  async "removing a provider's last credential, or a private network in use, is announced"(world) {
    await must(change(world, { ...whole(world), private_networks: { allow: ["127.0.0.1"] } }));
    const servers = [{ name: "wiki", url: `${world.a.url}/path-with-a-token` }];
    await must(admin(world, "POST", "/admin/projects", { id: "tools", kind: "mcp", servers }));
    const providers = [provider(world, "stays"), provider(world, "goes", { credentials: [] })];
    const warnings = (await must(change(world, { providers, private_networks: {} }))).warnings.join("\n");
    assert.match(warnings, /the provider goes loses its last credential/);
    assert.match(warnings, /the project tools \(wiki\) has the address 127.0.0.1 in servers.url$/m);
    assert.partialDeepStrictEqual(await dead(world), [{ id: "tools", target: "address" }]);
    await must(admin(world, "DELETE", "/admin/projects/tools"));
  },

  async "a team that a sign-in rule names is deleted only by force"(world) {
    for (const rule of [
      { keys: [{ team: "named" }] },
      { roles: [{ claim: "groups", value: "a", role: "admin", teams: ["named"] }] },
    ]) {
      await must(admin(world, "POST", "/admin/teams", { id: "named" }));
      await must(change(world, { identity: { issuers: [{ issuer: world.b.url, audience: "tollgate", ...rule }] } }));
      assert.match((await tollgate(world, "teams delete named")).stderr, /409: .*the issuer \S+ has the team named/);
      assert.equal((await tollgate(world, "teams delete named --force")).code, 0);
      assert.deepEqual(
        (await dead(world)).map(({ kind }) => kind),
        ["issuer"],
      );
    }
    await must(change(world, { identity: {} }));
  },

  async "an owner tries a new address with the hidden key, and nobody else does"(world) {
    await must(change(world, whole(world)));
    const keys = [];
    world.b.handle = ({ url, headers }, response) => {
      if (url.endsWith("/models")) keys.push(headers.authorization);
      response
        .writeHead(url === "/v1/models" ? 200 : 404, { "content-type": "application/json" })
        .end('{"data":[{"id":"one"}]}');
    };
    const body = (path) => ({
      provider: "goes",
      changes: [{ op: "set", path: ["providers", "name=goes", "base_url"], value: world.b.url + path }],
    });
    const lesser = await tokenOf({ nodes: [world] }, {});
    assert.equal(outcome(await ask(world, lesser, "POST", "/admin/config/test", body("/v1"))), "403 role_missing");
    assert.deepEqual(keys, []);
    const { version } = await must(admin(world, "GET", "/admin/config"));
    assert.partialDeepStrictEqual(await must(admin(world, "POST", "/admin/config/test", body("/v1"))), {
      ok: true,
      verified: true,
    });
    assert.deepEqual(keys, ["Bearer hidden-key-of-goes"]);
    assert.match(
      (await tollgate(world, `deployments test goes --base-url ${world.b.url}/wrong`)).stderr,
      /did not list.*404/,
    );
    assert.equal((await must(admin(world, "GET", "/admin/config"))).version, version);
    assert.equal((await must(admin(world, "GET", "/admin/audit?action=provider.test"))).data.length, 2);
    await must(admin(world, "PATCH", "/admin/config", { version, changes: body("/wrong").changes }));
  },
};

export const suites = [
  {
    name: "references",
    open: (build) => openProjects(build, (world) => whole(Object.assign(world, { build }))),
    tests,
  },
];
