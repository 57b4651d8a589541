// `tollgate backup` and `restore`.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { backUp, backUpUnderLoad, withRestored } from "../support/backups.mjs";
import { fetchWhole } from "../support/client.mjs";
import { stopCleanly } from "../support/gateway.mjs";
import { CHAT, expectReceiptsOnce, generationsSuite } from "../support/generations.mjs";
import { chat, freePort, startGateway, temporaryFolder, until } from "../support/harness.mjs";

const tables = (folder) =>
  fs
    .readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith(".sst"))
    .map((name) => path.join(folder, name));

function damage(file) {
  const bytes = fs.readFileSync(file);
  bytes[10] ^= 1;
  fs.writeFileSync(file, bytes);
}

async function expectFailure(world, words, why) {
  const { code, stderr } = await world.command(...words);
  assert.equal(code, 1);
  assert.match(stderr, why);
}

export const suites = [
  generationsSuite("backups", {
    async "taken under load, they restore receipts, ledger and kept content; each stands by itself"(world) {
      const [first, second] = await backUpUnderLoad(world, 2, 4);
      assert.equal(first.newBytes, first.bytes);
      assert.ok(second.newBytes < second.bytes);
      assert.ok(tables(second.folder).some((table) => fs.statSync(table).nlink === 2));
      fs.rmSync(first.folder, { recursive: true });
      execFileSync("sha256sum", ["-c", "SHA256SUMS"], { cwd: second.folder });
      for (const name of ["..", ...fs.readdirSync(second.folder, { recursive: true })])
        assert.equal(fs.statSync(path.join(second.folder, name)).mode & 0o77, 0, name);
      await until(() => !fs.existsSync(`${world.data}/run/checkpoint`), "the checkpoint's removal");
    },

    async "a restore replaces nothing, and damage neither passes nor spreads"(world) {
      await world.start({ shards: 1 });
      const { id } = await world.call(CHAT, chat("m")),
        { folder } = await backUp(world),
        fresh = `${world.folder}/fresh`;
      await expectFailure(world, ["restore", folder, "-d", world.data], /is not empty/);
      await expectFailure(world, ["restore", world.folder, "-d", fresh], /contains no backup/);
      await expectReceiptsOnce(world.base, [id]);

      const sums = fs.readFileSync(`${folder}/SHA256SUMS`, "utf8");
      for (const [text, why] of [
        [sums.replace(/.*\n$/, ""), /cut short/],
        [sums.replace("  kek", "  ../kek"), /Invalid argument/],
        ["nonsense\n", /not a checksum/],
      ]) {
        fs.writeFileSync(`${folder}/SHA256SUMS`, text);
        await expectFailure(world, ["restore", folder, "-d", fresh], why);
      }
      fs.writeFileSync(`${folder}/SHA256SUMS`, sums);
      tables(folder).forEach(damage);
      await expectFailure(world, ["restore", folder, "-d", fresh], /\.sst differs from its checksum/);
      assert.deepEqual(fs.readdirSync(fresh, { recursive: true }), ["lock", "unfinished-restore"]);
      const next = await backUp(world);
      assert.equal(next.newBytes, next.bytes);
      const { code, stdout } = await world.command("restore", next.folder, "-d", fresh);
      assert.equal(code, 0);
      assert.match(stdout, /has no further revocation/);

      tables(fresh).forEach(damage);
      await expectFailure(world, ["backup", `${world.folder}/other`, "-d", fresh], /does not pass the checks/);
      await expectFailure(world, ["restore", `${world.folder}/other`, "-d", `${fresh}-2`], /contains no backup/);
    },

    async "of a killed gateway it has the journals, and it says when the key is elsewhere"(world) {
      await world.start({ shards: 1, env: { TOLLGATE_KEK: "a-key-for-tests-0123456789-0123456789" } });
      const { id } = await world.call(CHAT, chat("m"));
      await world.stop("SIGKILL");
      fs.writeFileSync(`${world.data}/master.key`, "generated");
      const { folder, stdout } = await backUp(world);
      for (const name of ["journal-0", "master.key"]) assert.ok(fs.existsSync(`${folder}/${name}`), name);
      assert.match(stdout, /needs the gateway's TOLLGATE_KEK/);
      await withRestored(world, folder, (copy) => expectReceiptsOnce(copy.base, [id]));
    },

    async "of a folder that init made, it has the file without its secrets, and names the variables"({ build }) {
      const folder = temporaryFolder(),
        port = await freePort();
      const command = (cwd, ...args) =>
        execFileSync(path.resolve(build, "tollgate"), args, { cwd, env: {}, encoding: "utf8", stdio: "pipe" });
      const literals = [
        "literal-key",
        `http://127.0.0.1:${port}/literal`,
        "it's #literal",
        "https://hooks.example/literal",
      ];
      command(folder, "init", "--listen", `127.0.0.1:${port}`);
      const file = `${folder}/tollgate.yaml`,
        hash = createHash("sha256").update("hashed-key").digest("hex");
      const more = `  - { name: a, secret: literal-key } # token: literal-comment
  - { name: b, secret_sha256: ${hash} }
`;
      const projects = `projects: [{ id: p, kind: http, routes: [{ name: r, upstreams: ["${literals[1]}"], headers: { x-a: "${literals[2]}" } }] }]`;
      const text = fs.readFileSync(file, "utf8").replace(/^keys:.*\n/m, `$&${more}`);
      const serve = async (dataDir, config, env) => {
        const gateway = await startGateway(build, { dataDir, config, env });
        for (const key of ["literal-key", "hashed-key"])
          assert.equal(
            (
              await fetchWhole({ port, base: `http://127.0.0.1:${port}` }, "/v1/models", undefined, {
                method: "GET",
                key,
              })
            ).status,
            200,
            key,
          );
        await stopCleanly(gateway);
      };
      const at = (yaml, data) => yaml.replace(/^data_dir:.*$/m, `data_dir: ${data}`);
      await serve(folder, at(`${text}${projects}\n`, `${folder}/tollgate-data`));
      fs.writeFileSync(file, `${text}${projects}\nalerts: { webhook_url: "${literals[3]}" }\n`);

      const own = Object.fromEntries(
        [...fs.readFileSync(`${folder}/tollgate.secrets.env`, "utf8").matchAll(/^(\w+)=(.*)$/gm)].map((match) =>
          match.slice(1),
        ),
      );
      const env = { ...own, ...Object.fromEntries(literals.map((value, n) => [`TOLLGATE_SECRET_${n + 1}`, value])) };
      const variablesIn = (said) => /variables: (.*)/.exec(said)?.[1].split(" ").sort();
      for (const said of [
        command(folder, "backup", "backups"),
        command("/", "backup", `${folder}/backups`, "-d", `${folder}/tollgate-data`),
        command(folder, "restore", "backups", "-d", "restored"),
      ])
        assert.deepEqual(variablesIn(said), Object.keys(env).sort(), said);
      const restored = fs.readFileSync(`${folder}/restored/tollgate.yaml`, "utf8");
      assert.doesNotMatch(restored, /literal/);
      env.TOLLGATE_SECRET_4 = `http://127.0.0.1:${port}/hook`;
      await serve(`${folder}/backups`, at(restored, `${folder}/restored`), env);
      assert.match(command(folder, "backup", "others", "-d", "restored"), /holds no configuration file/);
      fs.rmSync(folder, { recursive: true });
    },
  }),
];
