// What the build says on a machine that lacks what it needs. The old programs are stand-ins that print a version.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { run } from "../support/harness.mjs";
import { operatorSuite } from "../support/operator.mjs";

const top = path.join(import.meta.dirname, "../../../..");
const setup = path.join(top, "tools/build/setup");
const manual = fs.readFileSync(path.join(top, "docs/internals/building.md"), "utf8");
const INSTALL = manual.match(/^micromamba create .*/m)[0];

// Runs make with `script` in the place of `program`, and returns all that it prints beside make's own last words.
async function refusal(folder, program, script, ...words) {
  const bin = fs.mkdtempSync(path.join(folder, "bin"));
  fs.writeFileSync(path.join(bin, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const { code, stdout, stderr } = await run("make", ["-C", top, "-s", `B=${bin}/build`, ...words], {
    PATH: `${bin}:${process.env.PATH}`,
    MAKEFLAGS: "",
  });
  assert.equal(code, 2, stderr);
  return `${stdout}${stderr}`.split("\n").filter((line) => line && !/^(make(\[\d+\])?|Makefile:\d+): /.test(line));
}

export const suites = [
  operatorSuite("toolchain", {
    async "an old or missing part of the toolchain gets one sentence, with the manual's command"({ folder }) {
      for (const [program, script, lack] of [
        ["gcc", "echo 12.2.0", /GCC 16 or later, but gcc is version 12\.2\.0;/],
        ["g++", "echo 9.5.0", /GCC 16 or later, but g\+\+ is version 9\.5\.0;/],
        ["gcc", "exit 127", /GCC 16 or later, but there is no gcc in PATH;/],
        ["node", "echo v18.20.4", /Node\.js 26 or later, but node is version 18\.20\.4;/],
        ["python3", "echo Python 3.9.2", /Python 3\.\d+ or later, but python3 is version 3\.9\.2;/],
      ])
        for (const goal of ["all", "run", "test"]) {
          const lines = await refusal(folder, program, script, goal);
          assert.equal(lines.length, 1, lines.join("\n"));
          assert.match(lines[0], lack);
          assert.ok(lines[0].endsWith(INSTALL), lines[0]);
        }
    },

    async "a compiler that CC names is checked too"({ folder }) {
      assert.match((await refusal(folder, "gcc-15", "echo 15.2.0", "CC=gcc-15")).join(), /gcc-15 is version 15\.2\.0;/);
      assert.deepEqual(await refusal(folder, "clang", "echo 14.0.6", "CC=clang"), [
        "tollgate needs clang 22 or later, but clang is version 14.0.6; get it from Debian: apt-get install clang-22",
      ]);
    },

    async "a system that the build does not know is told what to do"({ folder }) {
      const file = path.join(folder, "os-release");
      for (const [text, codename] of [
        ["VERSION_CODENAME=trixie", "trixie"],
        ["VERSION_CODENAME=faye\nDEBIAN_CODENAME=bookworm", "bookworm"],
        ["VERSION_CODENAME=wilma\nUBUNTU_CODENAME=noble", "noble"],
        ["VERSION_CODENAME=bullseye", null],
        ['PRETTY_NAME="Fedora Linux 43"', null],
      ]) {
        fs.writeFileSync(file, `${text}\n`);
        const { code, stdout, stderr } = await run(path.join(setup, "system"), [file]);
        assert.deepEqual(
          [code, stdout.trim(), /docker run .*make tarball/s.test(stderr)],
          codename ? [0, codename, false] : [1, "", true],
          stderr,
        );
      }
    },
  }),
];
