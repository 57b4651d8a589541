// The SBOM against what the program says of itself and what its ELF header asks for.
import assert from "node:assert/strict";
import path from "node:path";
import { run } from "../support/harness.mjs";
import { operatorSuite } from "../support/operator.mjs";

const features = async ({ build }, option) => JSON.parse((await run(`${build}/tollgate`, ["features", option])).stdout);
const BY_SONAME = {
  c: "glibc",
  m: "glibc",
  "stdc++": "gcc-runtime",
  gcc_s: "gcc-runtime",
  asan: "gcc-runtime",
  ubsan: "gcc-runtime",
  hs: "hyperscan",
  z: "zlib",
  cares: "c-ares",
  "yaml-0": "libyaml",
  csv: "libcsv",
  seccomp: "libseccomp",
  absl_time: "abseil",
  absl_time_zone: "abseil",
  rdkafka: "librdkafka",
};

const tests = {
  async "it has each library in the version that the library reports"(world) {
    const { components } = await features(world, "--sbom");
    const { "wolfssl-revision": revision, ...libraries } = (await features(world, "--json")).libraries;
    if (revision !== "unknown") libraries.wolfssl = revision;
    for (const [name, version] of Object.entries(libraries))
      assert.ok(components.find((part) => part.name === name)?.version.includes(version), `${name} ${version}`);
  },

  async "it has every shared library that the program needs"(world) {
    const shared = (await features(world, "--sbom")).components
      .filter((part) => part.properties[0].value === "shared")
      .map((part) => part.name);
    const needed = (await run("readelf", ["-d", `${world.build}/tollgate`])).stdout.match(/(?<=\[lib).*(?=\.so)/g);
    assert.deepEqual(
      needed.filter((name) => !shared.includes(BY_SONAME[name] ?? name)),
      [],
    );
  },

  async "it has the dashboard's libraries, and not what only builds it"(world) {
    const names = (await features(world, "--sbom")).components
      .filter((part) => part.type === "library" && part.purl.startsWith("pkg:npm/"))
      .map((part) => part.name);
    assert.deepEqual(names.sort(), [
      "eventsource-parser",
      "noble-hashes",
      "preact",
      "preact-signals",
      "preact-signals-core",
      "uplot",
    ]);
  },

  async "a library without a known licence stops the build"({ folder }) {
    const { code, stderr } = await run(path.join(import.meta.dirname, "../../../dist/package/components.py"), [
      "--deps",
      folder,
      "--linkage",
      "static",
      "--libraries=-lz -lnew",
    ]);
    assert.equal(code, 1);
    assert.match(stderr, /: -lnew is linked, but has no row/);
  },
};

export const suites = [operatorSuite("sbom", tests)];
