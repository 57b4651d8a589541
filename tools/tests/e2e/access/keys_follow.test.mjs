// A personal key takes the claims of its owner's later sign-ins.
import assert from "node:assert/strict";
import { admin, receiptOf } from "../support/admin.mjs";
import { CHAT, ask, must, outcome } from "../support/bounds_world.mjs";
import { openGateway } from "../support/gateway.mjs";
import { chat, eventually, startMock } from "../support/harness.mjs";
import { nowS, startIssuer } from "../support/issuers.mjs";
import { issuerOf, scimConfig } from "../support/scim.mjs";

const FIRST_S = nowS() - 1000,
  STOPPED = "403 key_missing";

async function open(build) {
  const [mock, issuer] = [await startMock(build), await startIssuer()];
  const configure = (world) => {
    world.closers.push(issuer);
    return scimConfig(Object.assign(world, { mock, issuer }), [
      issuerOf(issuer, { scim: undefined, audience: ["tollgate", "dashboard"] }),
    ]);
  };
  return openGateway(build, configure, { after: mock.stop });
}

const tokenOf = (world, sub, afterS, groups, more) =>
  world.issuer.token({ sub, groups, azp: "dashboard", iat: FIRST_S + afterS, ...more });
const signIn = async (world, ...claims) => ask(world, await tokenOf(world, ...claims), "GET", "/v1/me/keys");
const makeKey = async (world, sub, groups, body, more) =>
  must(ask(world, await tokenOf(world, sub, 0, groups, more), "POST", "/v1/me/keys", { name: "laptop", ...body }));

// The team that pays, or the refusal.
async function payer(world, key) {
  const answer = await ask(world, key.secret, "POST", CHAT, chat("m", { max_tokens: 9 }));
  return answer.status === 200 ? (await receiptOf(world, answer.id)).team : outcome(answer);
}

const tests = {
  async "it moves to the new team and keeps its expiry, and stops when its owner has no group"(world) {
    const key = await makeKey(world, "mover", ["engineering"]);
    const [listed] = (await signIn(world, "mover", 1, ["mobile"])).json.data;
    assert.deepEqual([listed.team, listed.expires_at, await payer(world, key)], ["mobile", key.expires_at, "mobile"]);
    await signIn(world, "mover", 2, ["mobile"]);
    assert.equal(outcome(await signIn(world, "mover", 3, undefined)), STOPPED);
    await world.crash();
    assert.equal(await payer(world, key), STOPPED);
    assert.deepEqual(
      (await admin(world, "GET", `/admin/audit?object=${key.id}`)).json.data.map(
        ({ action, actor }) => `${action} ${actor.id}`,
      ),
      ["follow", "follow", "create"].map((verb) => `personal_key.${verb} mover`),
    );
  },

  async "it ignores an older token, another client's, and one that has lost its groups"(world) {
    const key = await makeKey(world, "stayer", ["engineering"]);
    await signIn(world, "stayer", 10, ["engineering"]);
    for (const [afterS, more] of [
      [5],
      [10],
      [20, { iat: undefined }],
      [20, { azp: "another" }],
      [20, { azp: undefined }],
      [20, { azp: "another", aud: "dashboard" }],
      [20, { groups: undefined, hasgroups: true }],
      [20, { groups: undefined, _claim_names: { groups: "src1" } }],
    ]) {
      await signIn(world, "stayer", afterS, ["mobile"], more);
      assert.equal(await payer(world, key), "web", JSON.stringify([afterS, more]));
    }
  },

  async "each issuer's way to name the client counts, also in a call"(world) {
    for (const [sub, more] of Object.entries({
      okta: { cid: "dashboard" },
      cognito: { client_id: "dashboard" },
      google: { aud: "dashboard" },
    })) {
      const key = await makeKey(world, sub, ["engineering"]);
      await payer(world, { secret: await tokenOf(world, sub, 1, ["mobile"], { azp: undefined, ...more }) });
      await eventually(async () => (await payer(world, key)) === "mobile", `${sub} has moved`);
    }
  },

  async "a key without the time of its token follows only tokens from after its making"(world) {
    const key = await makeKey(world, "timeless", ["engineering"], {}, { iat: undefined });
    await signIn(world, "timeless", 1, ["mobile"]);
    assert.equal(await payer(world, key), "web");
    await signIn(world, "timeless", 0, ["mobile"], { iat: nowS() + 1 });
    assert.equal(await payer(world, key), "mobile");
  },

  async "a chosen team stays while the rules grant it, and then the key stops"(world) {
    const key = await makeKey(world, "chooser", ["mobile"], { team: "mobile" });
    await signIn(world, "chooser", 1, ["engineering", "mobile"]);
    assert.equal(await payer(world, key), "mobile");
    await signIn(world, "chooser", 2, ["engineering"]);
    assert.equal(await payer(world, key), STOPPED);
  },
};

export const suites = [{ name: "personal keys follow their owner", open, tests }];
