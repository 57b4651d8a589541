// The pages and commands name the real thing: the provider that gets a key, and the cause of a refusal or a danger.
import assert from "node:assert/strict";
import { basicsOf, openGateway, yamlOf } from "../support/gateway.mjs";
import { MASTER_KEY, run, startMock, until } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { create, issuerOf, scimConfig, setActive } from "../support/scim.mjs";
import { admin, browserSuite } from "./browser.mjs";
import { emptyFolder } from "./editing.mjs";

// The mock is the proxy too, so no request can reach a real provider.
async function openEmpty(build) {
  const mock = await startMock(build),
    world = await emptyFolder({ build, mock }, [`HTTPS_PROXY=${mock.base}`]);
  return { ...world, mock, close: () => world.close().finally(() => mock.stop()) };
}

const firstProvider = {
  async "Setup sends a key to the provider that it shows"(tab, { mock }) {
    await tab.open("setup");
    const shown = await tab.field("Provider").inputValue(),
      sent = tab.page.waitForRequest("**/admin/setup/test");
    await tab.submit({ "API key": "sk-first", "Base URL": `${mock.base}/v1` }, "Test");
    assert.equal((await sent).postDataJSON().service, shown);
  },

  async "Bedrock is offered only where its region is asked for, and is tested with it"(tab) {
    await tab.open("providers");
    await tab.click("Add provider");
    await tab.submit({ Provider: ["bedrock"], "API key": "key", "AWS region": "eu-west-1" }, "Test and add");
    await tab.page.getByRole("button", { name: "Add anyway" }).waitFor();
    assert.match(await tab.top.textContent(), /Nothing was verified/);
    await tab.click("Cancel");
    await tab.click("Cancel");
    await tab.go("Setup");
    assert.doesNotMatch(await tab.field("Provider").textContent(), /Bedrock/i);
  },
};

async function openWithScim(build) {
  const issuer = await startIssuer();
  return openGateway(build, (world) => {
    world.closers.push(issuer);
    return scimConfig({ ...world, mock: { base: issuer.url } }, [issuerOf(issuer)]);
  });
}

const scim = {
  async "an admin who tries to enable a deactivated person learns who can"(tab, world) {
    const enable = () =>
      run(`${world.build}/tollgate`, ["people", "update", "ada", "--disabled", "false", "--rpm", "5"], {
        TOLLGATE_URL: world.base,
        TOLLGATE_MASTER_KEY: MASTER_KEY,
      });
    const user = await create(world, { userName: "ada", active: false });
    assert.match((await enable()).stderr, /identity provider has deactivated "ada"/);
    await tab.open("person?user=ada");
    await tab.sees("Your identity provider has deactivated this person");
    assert.doesNotMatch(await tab.top.textContent(), /changed in the settings below/);

    await setActive(world, user, true);
    assert.doesNotMatch((await enable()).stderr, /deactivated/);
    await tab.reload();
    assert.doesNotMatch(await tab.top.textContent(), /deactivated/);
  },
};

const withReserve = (world, disk_reserve_bytes) => yamlOf({ ...basicsOf(world), disk_reserve_bytes });

const disk = {
  async "the status and Overview tell of a disk that is nearly full"(tab, world) {
    const isShort = async () => (await admin(world, "GET", "status")).store.disk_short;
    assert.equal(await isShort(), false);
    await world.stop();
    await world.start(withReserve(world, 2 ** 50));
    await until(isShort, "disk_short");
    await tab.open("overview");
    await tab.sees("is nearly full");
  },
};

export const suites = [
  browserSuite("the first provider", openEmpty, firstProvider),
  browserSuite("SCIM's block", openWithScim, scim),
  browserSuite("the disk", (build) => openGateway(build, (world) => withReserve(world, 0)), disk),
];
