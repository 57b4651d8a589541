// The form in which a recording is kept: archives of stores, and lines of questions and answers.
import assert from "node:assert/strict";
import path from "node:path";
import { run } from "../../support/harness.mjs";
import { tar } from "../stores.mjs";

// Status 400 means that the recorder has asked wrongly, unless the question says that it is a mistake.
export function lineOf(question, answer) {
  assert.ok(!Object.values(answer).includes(undefined), `${JSON.stringify(question)}: a part of the answer is missing`);
  assert.equal(answer.status === 400, Boolean(question.isMistake), JSON.stringify(answer));
  return `${JSON.stringify({ question, answer })}\n`;
}

export async function pack(archive, folder, stores) {
  for (const store of stores)
    for (const file of fs
      .readdirSync(path.join(folder, store), { recursive: true })
      .filter((one) => /(journal-\d+|reservations|runs)$/.test(one)))
      // mostly zeros
      assert.equal((await run("fallocate", ["--dig-holes", path.join(folder, store, file)])).code, 0);
  await tar("--sparse", "--numeric-owner", "--owner=0", "--group=0", "-czf", archive, "-C", folder, ...stores);
}
