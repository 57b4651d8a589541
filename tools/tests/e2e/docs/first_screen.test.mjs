// What `make run` prints when it has built: short, in the words of `tollgate run`, and with commands that work as they stand.
import assert from "node:assert/strict";
import path from "node:path";
import { ROOT } from "./pages.mjs";
import { freePort } from "../support/harness.mjs";
import { userSuite } from "../support/user.mjs";

const SCREEN_LINES = 24;

// The lines from the first setting to the dashboard's address, without the key and the model.
const welcome = (text) =>
  text.match(/^These two settings.*^The dashboard: \S+$/ms)[0].replace(/(?<=OPENAI_API_KEY=).*|"model":"[^"]*"/g, "");

const tests = {
  async "it fits a terminal, says what tollgate run says, and its commands work"(user, { build }) {
    const plain = await user.serve(["--no-config", "--listen", user.address]);
    await plain.until(/The dashboard: .*\n/);
    await plain.stop();

    const env = {
      PATH: process.env.PATH, // The demo's issuer needs the toolchain's Python.
      TOLLGATE_PORT: user.port,
      MOCKLLM_PORT: await freePort(),
      ISSUER_PORT: await freePort(),
      TOLLGATE_DATA: user.at("demo"),
    };
    await user.shell(`mkdir build && ln -s '${build}/tollgate' '${build}/mockllm' build`);
    const demo = user.spawn([path.join(ROOT, "tools/dist/demo/run"), "build"], env);
    try {
      const screen = await demo.until(/docs\/tutorial\.md.*\n/);
      assert.ok(screen.split("\n").length <= SCREEN_LINES, screen);
      assert.equal(welcome(screen), welcome(plain.stdout));

      const [, cost, id] = screen.match(/^A first request was served for (\S+) USD\. Its receipt is (\w+)\.$/m);
      const pasted = screen.match(/^ {2}.*/gm).join("\n");
      const receipt = `echo; curl -fsS $TOLLGATE_URL/v1/receipts/${id} -H "Authorization: Bearer $OPENAI_API_KEY"`;
      const [response, first, ...keys] = (
        await user.shell(`${pasted}\n${receipt}\necho; build/tollgate keys list`)
      ).split(/\n+/);
      assert.equal(JSON.parse(response).choices[0].message.role, "assistant");
      assert.equal(JSON.parse(first).cost.total_usd, Number(cost));
      assert.match(keys.join("\n"), /\bdemo\b/);
    } finally {
      demo.child.kill("SIGTERM");
      await demo.ended;
    }
  },
};

export const suites = [userSuite("the first screen of make run", tests)];
