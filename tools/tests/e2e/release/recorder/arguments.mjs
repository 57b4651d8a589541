// What the command line names: the release to record, its checkout, and the part to record.
import assert from "node:assert/strict";
import path from "node:path";
import { here } from "../stores.mjs";

assert.ok(process.argv[4], "usage: record.mjs RELEASE CHECKOUT stores|backups|cluster|surface|settings");
export const release = process.argv[2];
export const checkout = path.resolve(process.argv[3]);
export const part = process.argv[4];
export const build = path.join(checkout, "build");
export const output = path.join(here, release);
export const isAtLeast = (version) => release.localeCompare(version, "en", { numeric: true }) >= 0;
