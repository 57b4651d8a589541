// Reads the manual (blocks, links, tables) and the source that it describes.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../../..");
export const read = (file) => fs.readFileSync(path.join(ROOT, file), "utf8");
export const captures = (text, pattern) => [...text.matchAll(pattern)].map((match) => match[1]);
export const codeSpans = (text) => captures(text, /`([^`]+)`/g);
export const missing = (wanted, present) => [...new Set(wanted)].filter((each) => !present.includes(each));

export function filesUnder(folder) {
  return fs.readdirSync(path.join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory() && /^(\.|node_modules$)/.test(entry.name)) return [];
    const name = `${folder}/${entry.name}`;
    return entry.isDirectory() ? filesUnder(name) : [name];
  });
}

const NO_PAGES = ["docs/README.md", "docs/images/README.md"]; // these only describe their folders
export const PAGES = [
  "README.md",
  "CHANGELOG.md",
  ...filesUnder("docs").filter((file) => file.endsWith(".md") && !NO_PAGES.includes(file)),
];
// A reader follows these in order, on one installation.
export const PATH = ["install", "setup", "rollout", "backup", "cluster", "leaked-key", "offboarding"].map(
  (name) => `docs/${name}.md`,
);
export const IMAGES = filesUnder("docs").filter((file) => !file.endsWith(".md"));
export const FOLDER_READMES = ["bench", "core", "docs", "fuzz", "proto", "route", "store", "tls", "tools"]
  .flatMap(filesUnder)
  .filter((file) => path.basename(file) === "README.md" && !file.startsWith("tools/dist/npm/dist/"));

// The C source of these folders as one text, without tests.
export function source(...folders) {
  return folders
    .flatMap(filesUnder)
    .filter((file) => /\.[ch]$/.test(file) && !file.includes("/tests/"))
    .map(read)
    .join("\n");
}

const FENCED = /^```(.*)\n([^]*?)^```$/gm;

export const prose = (page) => page.replace(FENCED, "");

export function blocks(page) {
  assert.equal(
    prose(page).match(/(?:^ *```|^ *~~~|\n\n(?: {4}|\t)).*/m)?.[0],
    undefined,
    "an example must be a fenced block at the margin",
  );
  return [...page.matchAll(FENCED)].map((match) => ({
    kind: match[1],
    text: match[2],
    line: page.slice(0, match.index).split("\n").length,
  }));
}

export function anchors(page) {
  return captures(prose(page), /^#+ (.*)$/gm).map((title) =>
    title
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
}

// The body rows of all tables under one second-level heading, as arrays of cells.
export function rows(file, heading) {
  const section =
    prose(read(file))
      .split(/^## /m)
      .find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const found = captures(section.replace(/^\|.*\n\|-.*$/gm, ""), /^\|(.*)\|$/gm);
  assert.ok(found.length, `${file} has no table under "${heading}"`);
  return found.map((row) => row.split("|").map((cell) => cell.trim()));
}

// The ways in which the source spells an error code.
const LITERAL = String.raw`(?:\w+\(\s*|\{)?"([a-z][a-z0-9_]*)"(?:\)|, \d+\})?`;
const SENTENCE = String.raw`(?:\w+\(\s*|\{)?"(?:[A-Z']|\\"|%s)[^"]* `;
const CODE_PATTERNS = [
  String.raw`[.>]code =\s*${LITERAL}`,
  String.raw`[.>]code = \w+ == \w+ \? ${LITERAL}`,
  String.raw`\b[45]\d\d,\s*${LITERAL},\s*${SENTENCE}`, // between status and message
  String.raw`\b\w*refuse\w*\([^";{]*?${LITERAL},`, // the first literal of a refusal; a last argument is the field at fault
  String.raw`\bapi_error_(?:of\(\s*(?:\d+|STATUS_\w+),|overloaded\()\s*${LITERAL}`,
  String.raw`_error"(?:\)|, \d+\})?,\s*${LITERAL},\s*${SENTENCE}`, // in a table, between type and message
  String.raw`\b[45]\d\d,\s*\w+ \? ${LITERAL}`, // one of two, after the status
  String.raw`\b[45]\d\d,\s*\w+ \? SLICE\("\w+"\) : ${LITERAL}`, // and the other
  String.raw`"(\w+_not_found)"`,
].map((pattern) => new RegExp(pattern, "g"));

// These stand in the same places, but are an error's `type`, `kind` or `param`, or a provider's code that the gateway only reads.
const NOT_CODES = [
  "invalid_request_error",
  "authentication_error",
  "permission_error",
  "not_found_error",
  "overloaded",
  "per_request",
  "max_tokens_per_request",
  "id",
  "limit",
  "after_id",
  "before_id",
  "image_file_not_found",
];

export function errorCodes(text) {
  return [...new Set(CODE_PATTERNS.flatMap((pattern) => captures(text, pattern)))].filter(
    (code) => !NOT_CODES.includes(code),
  );
}
