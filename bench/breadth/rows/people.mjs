// People who come from the company's directory, and their agents' sign-in.
import assert from "node:assert/strict";
import { openGateway } from "../../../tools/tests/e2e/support/gateway.mjs";
import { startMock } from "../../../tools/tests/e2e/support/harness.mjs";
import { startIssuer } from "../../../tools/tests/e2e/support/issuers.mjs";
import * as directory from "../../../tools/tests/e2e/support/scim.mjs";
import { ask, inParallel } from "../ask.mjs";

const nameOf = (n) => `person-${n}@example.com`;
const tokenOf = (world, n) => world.issuer.token({ sub: nameOf(n), groups: ["engineering"] });
const scim = (world, target) => directory.expect(200, directory.scim(world, "GET", target));

// Each person is in the directory, and has a key of their own.
async function people({ build, size }) {
  const [mock, issuer] = [await startMock(build), await startIssuer()];
  const configure = (world) => {
    Object.assign(world, { mock, issuer, users: [] }).closers.push(issuer);
    return directory.scimConfig(world, [directory.issuerOf(issuer)], { shards: 1, log: { access: false } });
  };
  const world = await openGateway(build, configure, { after: mock.stop });
  await inParallel(size, async (n) => {
    world.users[n] = await directory.create(world, directory.oktaUser(nameOf(n), nameOf(n)));
    await ask(world, "POST", "/v1/me/keys", { key: await tokenOf(world, n), body: { name: "laptop" } });
  });
  return world;
}
people.isShared = true;

async function signInByDevice(world, { key }) {
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  const post = async (path, fields) =>
    (await ask(world, "POST", `/oauth/${path}`, { key: null, headers, body: `${new URLSearchParams(fields)}` })).json;
  const { user_code, device_code } = await post("device_authorization", { surface: "claude_code" });
  await ask(world, "POST", `/v1/me/device-codes/${user_code}`, { key, body: {} });
  const granted = await post("token", { grant_type: "urn:ietf:params:oauth:grant-type:device_code", device_code });
  await post("revoke", { token: granted.access_token });
}

// A person may manage their keys only so often.
async function takeTurn(world, person) {
  person.key = await tokenOf(world, person.number++ % world.users.length);
}

const common = { scene: people, size: 200, unit: "people" };
const made = {
  name: "making and deleting a key by hand",
  before: takeTurn,
  async run(world, { key }) {
    const { id } = (await ask(world, "POST", "/v1/me/keys", { key, body: { name: "desk" } })).json;
    await ask(world, "DELETE", `/v1/me/keys/${id}`, { key });
  },
};

export const rows = [
  {
    ...common,
    name: "scim-find",
    run: async (world) => assert.equal((await scim(world, directory.oktaLookup(nameOf(1)))).totalResults, 1),
    floor: { name: "the user by id", run: (world) => scim(world, `Users/${world.users[1].id}`) },
  },
  { ...common, name: "scim-last-page", run: (world) => scim(world, `Users?startIndex=${world.users.length - 9}`) },
  {
    ...common,
    name: "scim-leave-and-return",
    async run(world) {
      for (const active of [false, true]) await directory.setActive(world, world.users[1], active);
    },
  },
  { ...common, name: "device-flow", input: () => ({ number: 2 }), before: takeTurn, run: signInByDevice, floor: made },
];
