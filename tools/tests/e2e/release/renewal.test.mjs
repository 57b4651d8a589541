// tools/build/setup/dependencies renews wolfSSL, intel-ipsec-mb and c-ares. The archive and the libraries' builds are stand-ins.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../support/harness.mjs";
import { operatorSuite } from "../support/operator.mjs";

const setup = fileURLToPath(new URL("../../../build/setup", import.meta.url));
const versionOf = (name) =>
  fs.readFileSync(path.join(setup, "versions.mk"), "utf8").match(`${name}_VERSION := (.*)`)[1];
const WOLFSSL = versionOf("WOLFSSL");

const standIns = (folder) => ({
  "apt-cache": 'echo "Version: $OFFERED"',
  "apt-get": `case "$*" in *"source wolfssl") to=wolfssl-${WOLFSSL} ;; *"source liburing") to=liburing-${versionOf("LIBURING")} ;;
    *"source intel-ipsec-mb") to=intel-ipsec-mb-${versionOf("INTEL_IPSEC_MB")} ;;
    *"source c-ares="*) to=c-ares-${WOLFSSL} ;; *) exit ;; esac
    case "$OFFERED" in *broken) exit 1 ;; esac
    grep -qs snapshot.debian.org parts/next.list || [ "\${to%-*}" != "$REPLACED" ] || to=$REPLACED-99
    mkdir $to && cd $to && mkdir -p debian/patches wolfssl wolfcrypt/src src lib/include lib/x86_64 lib/avx2_t1 lib/avx2_t2 lib/avx512_t2 && touch debian/copyright && cp ${folder}/configure .
    echo "$DEBIAN_PATCH" >debian/patches/series`,
  configure: `mkdir "\${1#--prefix=}"`,
  make: "",
  patch: `case "$OFFERED" in *unpatchable) exit 1 ;; esac; case "$*" in */"$CONFLICT") exit 1 ;; esac
    [ "$REPLACED" != patches ] || grep -qs snapshot.debian.org ../parts/next.list`,
  "dpkg-parsechangelog": 'echo "$OFFERED"',
});

function dependencies(folder, action, offered, env = {}) {
  for (const [name, text] of Object.entries(standIns(folder)))
    fs.writeFileSync(path.join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return run(path.join(setup, "dependencies"), [folder, action], {
    PATH: `${folder}:${process.env.PATH}`,
    OFFERED: `${WOLFSSL}-${offered}`,
    ...env,
  });
}

export const suites = [
  operatorSuite("renewal", {
    async "only a newer revision replaces the old one, and what was compiled from that"({ folder }) {
      const compiled = path.join(folder, `wolfssl-${WOLFSSL}/compiled`);
      for (const [action, offered, replaces, recorded] of [
        ["build", "1+u9", true, "1+u9"],
        ["renew", "1+u9", false, "1+u9"],
        ["renew", "1", false, "1+u9"],
        ["compare", "1+u10", false, "1+u9"],
        ["renew", "1+u10", true, "1+u10"],
        ["renew", "2broken", false, "1+u10"],
        ["renew", "2unpatchable", false, "1+u10"],
      ]) {
        const { code, stderr } = await dependencies(folder, action, offered);
        assert.deepEqual(
          [code, !fs.existsSync(compiled)],
          [Number(/broken|unpatchable/.test(offered)), replaces],
          stderr,
        );
        assert.equal(
          fs.readFileSync(path.join(folder, `wolfssl-${WOLFSSL}/revision`), "utf8"),
          `${WOLFSSL}-${recorded}\n`,
        );
        fs.writeFileSync(compiled, "");
      }
    },

    async "a patch that does not apply gives way only to Debian's patches for all its advisories"({ folder }) {
      for (const [offered, CONFLICT, DEBIAN_PATCH, skipped] of [
        ["3", "alpn.patch", "CVE-2026-35470.patch", false],
        ["3", "chains.patch", "CVE-2026-3547.patch", false],
        ["3", "alpn.patch", "CVE-2026-3547.patch", true],
        ["4", "alpn.patch", "# CVE-2026-3547.patch", false],
        ["4", "name-constraints.patch", "CVE-2026-7532-1.patch", false],
        ["4", "key-share-missing.patch", "CVE-2026-3230.patch", false],
        ["4", "name-constraints.patch", "CVE-2026-5263.patch\nCVE-2026-7532-1.patch\nCVE-2026-10592.patch", true],
      ]) {
        const { code, stderr } = await dependencies(folder, "renew", offered, { CONFLICT, DEBIAN_PATCH });
        assert.deepEqual([code, stderr.includes(`SKIP    ${CONFLICT}`)], [Number(!skipped), skipped], stderr);
      }
    },

    async "a new build takes from Debian's snapshot what a point release has replaced, and a built library stays"({
      folder,
    }) {
      for (const REPLACED of ["liburing", "wolfssl", "patches"]) {
        const deps = fs.mkdtempSync(path.join(folder, REPLACED));
        const revision = () => fs.readFileSync(path.join(deps, `wolfssl-${WOLFSSL}/revision`), "utf8");
        const first = await dependencies(deps, "build", "1", { REPLACED });
        assert.deepEqual([first.code, revision()], [0, `${WOLFSSL}-1\n`], first.stderr);
        assert.match(first.stderr, /OLDER .*which lack later fixes/);
        if (REPLACED === "liburing") continue;
        const later = await dependencies(deps, "renew", "2", { REPLACED });
        assert.deepEqual([later.code, revision()], [1, `${WOLFSSL}-1\n`], later.stderr);
      }
    },

    async "a release refuses each part of which its own suite has a newer revision"({ folder }) {
      await dependencies(folder, "compare", "1"); // writes the stand-ins
      fs.writeFileSync(
        path.join(folder, "apt-cache"),
        `#!/bin/sh
      case "$*" in *unknown) exit ;; esac
      if grep -qs backports ${folder}/.work/parts/*; then echo 'Version: 2-1~bpo1'; else printf 'Version: %s\\n' 1-1+u10 1-1; fi\n`,
      );
      for (const [parts, code, said] of [
        ["glibc 1-1+u10\nwolfssl 1-1+u11\nggml 2-1~bpo1", 0, []],
        ["glibc 1-1+u9\nwolfssl 1-1\nzlib 1-1+u10\nggml 1-2", 1, ["ggml", "glibc", "wolfssl"]],
        ["unknown 1-1", 1, []],
      ]) {
        const result = await run(
          "sh",
          ["-c", 'echo "$PARTS" | "$@"', "sh", path.join(setup, "dependencies"), folder, "outdated"],
          { PATH: `${folder}:${process.env.PATH}`, PARTS: parts },
        );
        assert.deepEqual(
          [result.code, [...result.stderr.matchAll(/NEWER +(\S+)/g)].map((match) => match[1]).sort()],
          [code, said],
          result.stderr,
        );
      }
    },

    async "Intel's AES-GCM is compared and renewed where it is built"({ folder }) {
      const revision = path.join(folder, `intel-ipsec-mb-${versionOf("INTEL_IPSEC_MB")}/revision`);
      const isBuilt = process.arch === "x64";
      assert.equal((await dependencies(folder, "renew", "7")).code, 0);
      assert.doesNotMatch((await dependencies(folder, "compare", "7")).stderr, /intel-ipsec-mb/);
      assert.equal(
        /NEWER +intel-ipsec-mb \S+-8 is in the archive/.test((await dependencies(folder, "compare", "8")).stderr),
        isBuilt,
      );
      assert.equal((await dependencies(folder, "renew", "8")).code, 0);
      assert.equal(fs.existsSync(revision) && fs.readFileSync(revision, "utf8"), isBuilt && `${WOLFSSL}-8\n`);
    },

    async "the static program's c-ares is compared and renewed too"({ folder }) {
      const revision = path.join(folder, "c-ares/revision");
      fs.mkdirSync(path.dirname(revision));
      fs.writeFileSync(revision, `${WOLFSSL}-5\n`);
      assert.doesNotMatch((await dependencies(folder, "compare", "5")).stderr, /c-ares/);
      assert.match(
        (await dependencies(folder, "compare", "6")).stderr,
        /NEWER +c-ares \S+-6 is in the archive, \S+-5 is built/,
      );
      assert.equal((await dependencies(folder, "renew", "6")).code, 0);
      assert.equal(fs.readFileSync(revision, "utf8"), `${WOLFSSL}-6\n`);
    },
  }),
];
