// tools/setup/dependencies renews wolfSSL. The archive and liburing's build are stand-ins.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "./harness.mjs";
import { operatorSuite } from "./operator.mjs";

const setup = fileURLToPath(new URL("../../setup", import.meta.url));
const versionOf = (name) => fs.readFileSync(path.join(setup, "versions.mk"), "utf8").match(`${name}_VERSION := (.*)`)[1];
const WOLFSSL = versionOf("WOLFSSL");

const standIns = (folder) => ({
  "apt-cache": 'echo "Version: $OFFERED"',
  "apt-get": `case "$*" in *"source wolfssl") to=wolfssl-${WOLFSSL} ;; *"source liburing") to=liburing-${versionOf("LIBURING")} ;; *) exit ;; esac
    case "$OFFERED" in *broken) exit 1 ;; esac
    mkdir $to && cd $to && mkdir -p debian wolfssl wolfcrypt/src src && touch debian/copyright && cp ${folder}/configure .`,
  configure: `mkdir "\${1#--prefix=}"`,
  make: "",
  patch: 'case "$OFFERED" in *unpatchable) exit 1 ;; esac',
  "dpkg-parsechangelog": 'echo "$OFFERED"',
});

export const suites = [operatorSuite("renewal", {
  async "only a newer revision replaces the old one, and what was compiled from that"({ folder }) {
    for (const [name, text] of Object.entries(standIns(folder))) fs.writeFileSync(path.join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    const compiled = path.join(folder, `wolfssl-${WOLFSSL}/compiled`);
    for (const [action, offered, replaces, recorded] of [
      ["build", "1+u9", true, "1+u9"], ["renew", "1+u9", false, "1+u9"], ["renew", "1", false, "1+u9"], ["compare", "1+u10", false, "1+u9"],
      ["renew", "1+u10", true, "1+u10"], ["renew", "2broken", false, "1+u10"], ["renew", "2unpatchable", false, "1+u10"],
    ]) {
      const { code, stderr } = await run(path.join(setup, "dependencies"), [folder, action], { PATH: `${folder}:${process.env.PATH}`, OFFERED: `${WOLFSSL}-${offered}` });
      assert.deepEqual([code, !fs.existsSync(compiled)], [Number(/broken|unpatchable/.test(offered)), replaces], stderr);
      assert.equal(fs.readFileSync(path.join(folder, `wolfssl-${WOLFSSL}/revision`), "utf8"), `${WOLFSSL}-${recorded}\n`);
      fs.writeFileSync(compiled, "");
    }
  },
})];
