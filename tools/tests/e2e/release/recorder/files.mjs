// The form in which a recording is kept: archives of stores, and lines of questions and answers.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { run } from "../../support/harness.mjs";
import { tar } from "../stores.mjs";

// Status 400 means that the recorder has asked wrongly, unless the question says that it is a mistake.
export function lineOf(question, answer) {
  assert.ok(!Object.values(answer).includes(undefined), `${JSON.stringify(question)}: a part of the answer is missing`);
  assert.equal(answer.status === 400, Boolean(question.isMistake), JSON.stringify(answer));
  return `${JSON.stringify({ question, answer })}\n`;
}

const BOOT_AT_BYTE = 16; // see store/interim.c

// A start trusts interim receipts more if the machine has not restarted since. The tests come after a restart, so the
// release has to be asked as after one too.
function forgetBoot(file) {
  const descriptor = fs.openSync(file, "r+");
  fs.writeSync(descriptor, Buffer.alloc(8), { position: BOOT_AT_BYTE });
  fs.closeSync(descriptor);
}

const MOSTLY_ZEROS = /(journal-\d+|interim-\d+|reservations|runs)$/;

export async function pack(archive, folder, stores) {
  for (const store of stores)
    for (const name of fs.readdirSync(path.join(folder, store), { recursive: true })) {
      const file = path.join(folder, store, name);
      if (/interim-\d+$/.test(name)) forgetBoot(file);
      if (MOSTLY_ZEROS.test(name)) assert.equal((await run("fallocate", ["--dig-holes", file])).code, 0);
    }
  await tar("--sparse", "--numeric-owner", "--owner=0", "--group=0", "-czf", archive, "-C", folder, ...stores);
}
