// scim2-tester, a public checker of RFC 7643 and RFC 7644, against the gateway's users.
import "./isolation.mjs";
import assert from "node:assert/strict";
import { openGateway } from "../e2e/support/gateway.mjs";
import { run, startMock } from "../e2e/support/harness.mjs";
import { startIssuer } from "../e2e/support/issuers.mjs";
import { SCIM_TOKEN, issuerOf, scimConfig } from "../e2e/support/scim.mjs";

async function open(build) {
  const [mock, issuer] = [await startMock(build), await startIssuer()];
  const configure = (world) => {
    world.closers.push(issuer);
    return scimConfig({ ...world, mock }, [issuerOf(issuer)]);
  };
  return openGateway(build, configure, { after: mock.stop });
}

const tests = {
  async "each check succeeds, and none is skipped"({ build, base }) {
    for (const seed of ["1", "2", "3"]) {
      const words = [`${import.meta.dirname}/scim/check.py`, `${base}/scim/v2`, SCIM_TOKEN, seed];
      const { code, stdout, stderr } = await run(`${build}/real/scim/bin/python`, words);
      assert.equal(code, 0, stderr);
      const results = stdout
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line));
      assert.deepEqual(
        results.filter(({ status }) => status !== "SUCCESS"),
        [],
      );
      assert.ok(
        results.some(({ title }) => title === "check_replace_attribute"),
        stdout,
      );
      console.log(`# ${results.length} checks succeeded`);
    }
  },
};

export const suites = [{ name: "scim2-tester", open, tests }];
