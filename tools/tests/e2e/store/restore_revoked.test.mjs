// A restore brings back nobody whom the store that it replaces has shut out since the backup.
import assert from "node:assert/strict";
import fs from "node:fs";
import { admin } from "../support/admin.mjs";
import { CHAT, ask, must } from "../support/bounds_world.mjs";
import { openGateway } from "../support/gateway.mjs";
import { chat, run, startMock } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { create, issuerOf, oktaUser, scimConfig, setActive } from "../support/scim.mjs";

const DECLARED = "declared-secret-0123456789";
const UNDONE = /revoked since this backup work again/;
const command = (world, ...words) => run(`${world.build}/tollgate`, words);
const change = (world, method, target, body) => must(admin(world, method, `/admin${target}`, body));

// Makes credentials and a backup, and then ends all but one of them. world.works() names those that work.
async function prepare(world) {
  const keys = {};
  for (const name of ["untouched", "revoked", "rotated", "disabled", "shortened"])
    keys[name] = await change(world, "POST", "/keys", { name });
  for (const sub of ["offboarded", "deactivated", "signed-out"]) {
    const token = await world.issuer.token({ sub });
    keys[sub] = await must(ask(world, token, "POST", "/v1/me/keys", { name: "laptop" }));
    keys[`${sub}'s sign-in`] = { secret: token };
  }
  keys.declared = { secret: DECLARED };
  const token = await change(world, "POST", "/tokens", { name: "deleted", role: "viewer" }),
    user = await create(world, oktaUser("deactivated", "00u1"));
  assert.equal((await command(world, "backup", `${world.folder}/backups`, "-d", world.data)).code, 0);

  await change(world, "DELETE", `/keys/${keys.revoked.id}`);
  keys["rotated's new"] = await change(world, "POST", `/keys/${keys.rotated.id}/rotate`, {});
  await change(world, "PATCH", `/keys/${keys.rotated.id}`, { previous_secret_until: null });
  await change(world, "PATCH", `/keys/${keys.disabled.id}`, { disabled: true });
  await change(world, "PATCH", `/keys/${keys.shortened.id}`, {
    expires_at: new Date(Date.now() + 86400000).toISOString(),
  });
  const { id } = (await change(world, "GET", "/keys")).data.find(({ name }) => name === "declared");
  await change(world, "DELETE", `/keys/${id}`);
  await change(world, "DELETE", `/tokens/${token.id}`);
  await change(world, "POST", "/people/offboarded/offboard", {});
  await setActive(world, user, false);
  await must(ask(world, keys["signed-out's sign-in"].secret, "DELETE", `/v1/me/keys/${keys["signed-out"].id}`));
  keys.later = await change(world, "POST", "/keys", { name: "later" });

  world.works = async () => {
    const names = (await ask(world, token.secret, "GET", "/admin/keys")).status === 200 ? ["token"] : [];
    for (const [name, { secret }] of Object.entries(keys))
      if ((await ask(world, secret, "POST", CHAT, chat("m", { max_tokens: 9 }))).status === 200) names.push(name);
    return names;
  };
  return world;
}

async function open(build) {
  const [mock, issuer] = [await startMock(build), await startIssuer()];
  const configure = (world) => {
    world.closers.push(issuer);
    Object.assign(world, { mock, issuer });
    const more = { keys: [{ name: "declared", secret: DECLARED }], lockout: { failures: 0 } };
    return () => scimConfig(world, [issuerOf(issuer)], more);
  };
  return prepare(await openGateway(build, configure, { after: mock.stop }));
}

// Returns what the restore printed, and which credentials work at a gateway on its result.
async function restore(world, name, ...options) {
  const { data } = world,
    target = `${world.folder}/${name}`;
  const { code, stdout, stderr } = await command(world, "restore", `${world.folder}/backups`, "-d", target, ...options);
  assert.equal(code, 0, stdout + stderr);
  world.data = target;
  await world.restart();
  const works = await world.works();
  await world.stop();
  Object.assign(world, { data, gateway: null });
  return { stdout, works };
}

const LEFT = ["untouched", "shortened", "signed-out's sign-in", "rotated's new"];

const tests = {
  async "it keeps and lists what a running gateway has ended since, and nothing else"(world) {
    assert.deepEqual(await world.works(), [...LEFT, "later"]);
    const { stdout, works } = await restore(world, "running");
    assert.deepEqual(works, LEFT);
    for (const line of [
      /revoked: key \w+ "revoked"/,
      /rotated: key \w+ "rotated"/,
      /disabled: key \w+ "disabled"/,
      /expires sooner: key \w+ "shortened"/,
      /revoked: token \w+ "deleted"/,
      /revoked: personal_key \w+ "signed-out"/,
      /disabled: person \w+ "offboarded"/,
      /deactivated: scim_user \w+ "deactivated"/,
    ])
      assert.match(stdout, line);
    assert.doesNotMatch(stdout, /untouched|work again/);
  },

  async "it reads a stopped gateway's store"(world) {
    assert.deepEqual((await restore(world, "stopped")).works, LEFT);
  },

  async "it says so if that store is gone or is a new one, and can be told where it is"(world) {
    const moved = `${world.data}.old`;
    fs.renameSync(world.data, moved);
    const gone = await restore(world, "gone");
    assert.match(gone.stdout, /Cannot read .*it has no store/);
    await world.start();
    const fresh = await restore(world, "fresh");
    assert.match(fresh.stdout, /does not go back to this backup/);
    for (const { stdout, works } of [gone, fresh]) {
      assert.match(stdout, UNDONE);
      assert.equal(works.length, 13);
    }
    assert.deepEqual((await restore(world, "moved", "--replaces", moved)).works, LEFT);
    const words = ["restore", `${world.folder}/backups`, "-d", `${world.folder}/wrong`, "--replaces", `${moved}-x`];
    assert.equal((await command(world, ...words)).code, 1);
  },
};

export const suites = [{ name: "a restore and later revocations", open, tests }];
