// Bundles the dashboard, checks it, and writes its files as the table that route/serve/local/dashboard.h declares.
// The table embeds the files from a folder beside it, which has its name without `.c`.
//
// usage: node build.mjs OUTPUT.c
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { brotliCompressSync, gzipSync } from "node:zlib";
import { build } from "vite";
import { problems } from "./checks.mjs";

const MEDIA_TYPES = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

async function bundle() {
  const { output } = await build({
    configFile: false,
    root: path.join(import.meta.dirname, "src"),
    base: "/ui/",
    logLevel: "warn",
    // These browsers have light-dark(), and a JSON.parse that shows the digits of a number.
    build: {
      write: false,
      assetsInlineLimit: 0,
      modulePreload: false,
      target: ["chrome123", "firefox135", "safari18.4"],
    },
  });
  return output.map(({ fileName, code, source }) => {
    const plain = Buffer.from(code ?? source);
    return { name: fileName, plain, gzip: gzipSync(plain, { level: 9 }), brotli: brotliCompressSync(plain) };
  });
}

const TABLE = process.argv[2];
const FOLDER = TABLE.replace(/\.c$/, "");

const literal = (text) => `SLICE_INIT(${JSON.stringify(text)})`;

function embedded(name, bytes) {
  const file = path.join(FOLDER, name);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, bytes);
  return `{(const char *)(const unsigned char[]){\n#embed "${path.basename(FOLDER)}/${name}"\n}, ${bytes.length}}`;
}

function row({ name, plain, gzip, brotli }) {
  const type = MEDIA_TYPES[path.extname(name)];
  if (!type) throw new Error(`${name} has no row in MEDIA_TYPES`);
  const etag = `"${createHash("sha256").update(plain).digest("hex").slice(0, 24)}"`;
  const contents = [embedded(name, plain), embedded(`${name}.gz`, gzip), embedded(`${name}.br`, brotli)];
  return `{${[name, type, etag].map(literal).concat(contents).join(",\n")}},\n`;
}

const files = await bundle();
const found = problems(files);
if (found.length) {
  for (const problem of found) console.error(`dashboard: ${problem}`);
  process.exit(1);
}
fs.rmSync(FOLDER, { recursive: true, force: true });
fs.writeFileSync(
  TABLE,
  `#include "route/serve/local/dashboard.h"\nconst struct dashboard_file dashboard_files[] = {\n${files.map(row).join("")}{.name = {0}}};\n`,
);
