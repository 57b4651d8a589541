// The manual's path, page after page on one installation, with the pages' own commands and outputs. A block of YAML is added to the file, or replaces its section.
// Only the addresses differ: each host is a folder, and the provider and the issuer are simulated.
import assert from "node:assert/strict";
import fs from "node:fs";
import { freePort, until } from "../support/harness.mjs";
import { skip } from "../support/skip.mjs";
import { userSuite } from "../support/user.mjs";
import { assertOutput, localized, openSimulators } from "./examples.mjs";
import { PATH, blocks, captures, read } from "./pages.mjs";

const HOSTS = ["gw1", "gw2", "gw3"];

class Installation {
  hosts = {};
  successors = []; // the processes of `tollgate upgrade`, which are nobody's children

  constructor(user, { mock, issuerPort }) {
    Object.assign(this, { user, mock, base: user.base, issuer: `http://127.0.0.1:${issuerPort}` });
  }

  async prepare() {
    const address = async () => `127.0.0.1:${await freePort()}`;
    for (const name of HOSTS) {
      this.hosts[name] = { listen: name === "gw1" ? this.user.address : await address(), gossip: await address() };
      fs.mkdirSync(this.user.at(name));
    }
    this.user.write(".curlrc", `dump-header = "${this.user.at("headers")}"\nsilent\nshow-error\n`);
  }

  get(name, target, key) {
    return fetch(`http://${this.hosts[name].listen}${target}`, {
      headers: key ? { authorization: `Bearer ${key}` } : {},
    });
  }

  variable(name) {
    return this.user.shell(`. ./variables; printf %s "$${name}"`);
  }

  // A gateway has a terminal of its own, without the variables of the reader's second one.
  async serve(command) {
    const name = command.match(/# on (\w+)/)?.[1] ?? "gw1",
      host = this.hosts[name];
    host.job?.child.kill("SIGINT");
    await host.job?.ended;
    host.job = this.user.spawn(["bash", "--norc", "-c", `cd ${name} && exec env ${command}`], {
      TOLLGATE_LISTEN: host.listen,
      OPENAI_BASE_URL: `${this.mock.base}/v1`,
      NODE: name,
      GOSSIP: host.gossip,
    });
    await host.job.until(name === "gw1" ? /tollgate init.*\n/ : /; ready/);
    await until(async () => (await this.get(name, "/readyz")).ok, `${name} is ready`);
    if (name === "gw1") this.user.write("variables", host.job.stdout.match(/export OPENAI.*\n/g).join(""));
    if (name === "gw3") await this.awaitVoters();
    return host.job.stdout;
  }

  async awaitVoters() {
    const key = await this.variable("TOLLGATE_MASTER_KEY");
    for (const name of HOSTS)
      await until(
        async () => (await (await this.get(name, "/admin/cluster", key)).json()).voters?.length === 3,
        `${name} knows the voters`,
      );
  }

  copy(command) {
    const [, files, name] = command.match(/^scp (.*) (\w+)\.internal:$/);
    for (const file of files.split(" "))
      fs.writeFileSync(
        this.user.at(`${name}/${file}`),
        this.user.read(`gw1/${file}`).replace(this.user.address, this.hosts[name].listen),
        { mode: 0o600 },
      );
  }

  addToFile(yaml) {
    const text = yaml
      .replace(/issuer: \S+/, `issuer: ${this.issuer}`)
      .replace(/(\w+)\.internal:7946/g, (_, name) => this.hosts[name].gossip)
      .replace(/^cluster:\n/, 'cluster:\n  node: "${NODE}"\n  bind: "${GOSSIP}"\n');
    const file = this.user.read("gw1/tollgate.yaml"),
      ownSection = new RegExp(`^${text.match(/^\w+:/m)[0]}\n( .*\n)+`, "m");
    fs.writeFileSync(this.user.at("gw1/tollgate.yaml"), file.replace(ownSection, "") + text);
  }

  async onTerminal(script) {
    this.user.write("step", script);
    const { code, screen } = await this.user.terminal("bash step", { size: [300, 100] }).ended;
    assert.equal(code, 0, `${script}\n${screen}`);
    return screen;
  }

  async type(command, shown) {
    this.user.write("headers", "");
    const script = `exec 2>&1; set -aeu; . ./variables; cd ~/gw1\n${localized(this, command)}\nexport -p >~/variables`;
    const output = await (command.startsWith("tollgate ") ? this.onTerminal(script) : this.user.shell(script));
    const status = captures(this.user.read("headers"), /^HTTP\/1.1 (\d+)/gm).at(-1);
    if (status && !shown.startsWith("HTTP/1.1 ")) assert.match(status, /^2/, output);
    if (command === "tollgate upgrade") this.successors.push(Number(output.match(/process (\d+)/)[1]));
    return output;
  }

  async step(text) {
    const [command, ...lines] = text.split(/(?<!\\)\n/),
      shown = lines.join("\n").trim();
    if (command.startsWith("scp ")) return this.copy(command);
    const output = await (/\btollgate run\b/.test(command) ? this.serve(command) : this.type(command, shown));
    if (shown) assertOutput(output, localized(this, shown));
  }

  async follow({ kind, text }) {
    if (kind === "sh demo" || text.includes("SHA256SUMS")) return; // `make release` unpacks the tarball
    if (kind.startsWith("yaml")) return this.addToFile(text);
    assert.match(kind, /^(console|sh)( path)?$/);
    for (const step of text.split(kind.startsWith("sh") ? /(?<!\\)\n/ : /^\$ /m).filter(Boolean)) await this.step(step);
  }

  async expectEverywhere(statuses) {
    for (const [variable, status] of Object.entries(statuses)) {
      const key = await this.variable(variable);
      for (const name of HOSTS)
        await until(
          async () => (await this.get(name, "/v1/models", key)).status === status,
          `${name} answers $${variable} with ${status}`,
        );
    }
  }

  close() {
    for (const pid of this.successors) if (fs.existsSync(`/proc/${pid}`)) process.kill(pid, "SIGKILL");
  }
}

// What each node must then answer to the secrets in the reader's variables.
const AFTER = {
  "docs/cluster.md": { OPENAI_API_KEY: 200, JOBS_KEY: 200, KEY: 200, OWN: 200, TOKEN: 200 },
  "docs/leaked-key.md": { LEAKED: 401, JOBS_KEY: 401, NEW_KEY: 200, OWN: 200 },
  "docs/offboarding.md": { OWN: 401, LEAD: 200 },
};

const tests = {
  async "from the first start to three nodes, a leaked key and a leaver"(user, world) {
    if (fs.existsSync("/etc/tollgate")) skip("/etc/tollgate exists, so no gateway starts without a file");
    const installation = new Installation(user, world);
    await installation.prepare();
    try {
      for (const page of PATH) {
        for (const block of blocks(read(page)))
          await installation.follow(block).catch((cause) => assert.fail(`${page}:${block.line}: ${cause.message}`));
        await installation.expectEverywhere(AFTER[page] ?? {});
      }
    } finally {
      installation.close();
    }
  },

  "each page leads to the next"() {
    assert.deepEqual(
      PATH.flatMap((page) => captures(read(page), /^Next: .*\((.*)\)/gm)).map((file) => `docs/${file}`),
      PATH.slice(1),
    );
  },

  "where-settings-live.md has the sections that stay a node's own"() {
    assert.deepEqual(
      captures(read("docs/where-settings-live.md").match(/own sections: [^|]*/)[0], /`(\w+)`/g).sort(),
      captures(read("route/settings/meaning.c").match(/own\[\] = [^;]*/)[0], /"(\w+)"/g).sort(),
    );
  },
};

export const suites = [userSuite("the manual's path", tests, openSimulators)];
