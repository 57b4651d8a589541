// A user in an empty folder with an empty environment, so that no real provider's key reaches a test.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import readline from "node:readline";
import { eventually, freePort, temporaryFolder } from "./harness.mjs";

const PATIENCE_MS = 60000;

// The script installs the terminal emulator, but it would run Python without the user's environment.
const pythonWithEmulator = () =>
  execFileSync(path.join(import.meta.dirname, "../../python"), ["-c", "import sys; print(sys.executable, end='')"], {
    encoding: "utf8",
  });

async function untilMatches(text, pattern) {
  await eventually(() => pattern.test(text()), "", PATIENCE_MS).catch(() =>
    assert.fail(`${pattern} is not in:\n${text()}`),
  );
  return text();
}

function userIn(folder, port, env, children) {
  const user = {
    folder,
    port,
    env,
    address: `127.0.0.1:${port}`,
    base: `http://127.0.0.1:${port}`,
    at: (file) => path.join(folder, file),
    read: (file) => fs.readFileSync(user.at(file), "utf8"),
    write: (file, text) => fs.writeFileSync(user.at(file), text),

    spawn([program, ...args], more = {}) {
      const child = spawn(program, args, { cwd: folder, env: { ...env, ...more } });
      const job = {
        child,
        stdout: "",
        stderr: "",
        until: (pattern) => untilMatches(() => job.stderr + job.stdout, pattern),
      };
      for (const name of ["stdout", "stderr"])
        child[name].setEncoding("utf8").on("data", (data) => (job[name] += data));
      job.ended = once(child, "close").then(([code]) => Object.assign(job, { code }));
      children.push(job);
      return job;
    },
    tollgate: (words, more) => user.spawn(["tollgate", ...words.split(" ")], more).ended,
    async shell(script, more) {
      const { code, stdout, stderr } = await user.spawn(["bash", "--norc", "-e", "-o", "pipefail", "-c", script], more)
        .ended;
      assert.equal(code, 0, `${script}\n${stdout}${stderr}`);
      return stdout;
    },
    async serve(args, more) {
      const job = user.spawn(["tollgate", "run", ...args], more);
      await Promise.race([job.until(/; ready/), job.ended.then(() => assert.fail(job.stderr))]);
      job.stop = async () => {
        job.child.kill("SIGINT");
        assert.equal((await job.ended).code, 0, job.stderr);
      };
      return job;
    },
    terminal(command, { size = [80, 24], ...more } = {}) {
      const job = user.spawn(
        [pythonWithEmulator(), path.join(import.meta.dirname, "terminal.py"), ...size, ...command.split(" ")],
        { TERM: "xterm", ...more },
      );
      const order = (fields) => job.child.stdin.write(`${JSON.stringify(fields)}\n`);
      const terminal = {
        screen: "",
        bytes: "",
        type: (keys) => order({ keys }),
        resize: (...to) => order({ size: to }),
        shows: (pattern) => untilMatches(() => terminal.screen + job.stderr, pattern),
        ended: job.ended.then(() => terminal),
      };
      readline.createInterface(job.child.stdout).on("line", (line) => {
        const { bytes = "", ...state } = line.endsWith("}") ? JSON.parse(line) : {};
        Object.assign(terminal, state).bytes += bytes;
      });
      return terminal;
    },
  };
  return user;
}

// Each test gets a user of its own, and the suite's world with its `env`. What the user started ends with the test.
export function userSuite(name, tests, open = () => ({ close() {} })) {
  const asUser = (test) => async (world) => {
    const folder = temporaryFolder(),
      children = [];
    const env = { PATH: `${path.resolve(world.build)}:/usr/bin:/bin`, HOME: folder, ...world.env };
    try {
      await test(userIn(folder, await freePort(), env, children), world);
    } finally {
      for (const { child } of children) child.kill("SIGKILL");
      await Promise.allSettled(children.map(({ ended }) => ended));
      fs.rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    }
  };
  return {
    name,
    open: async (build) => ({ build, ...(await open(build)) }),
    tests: Object.fromEntries(Object.entries(tests).map(([what, test]) => [what, asUser(test)])),
  };
}
