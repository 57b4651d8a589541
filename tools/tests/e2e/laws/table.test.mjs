// Each setting has a place in the tables, so that a new feature joins the search.
import assert from "node:assert/strict";
import { PLAIN, fileShapeOf } from "./company.mjs";
import { readSettings } from "./settings.mjs";
import { FEATURES } from "./table/features.mjs";
import { LEFT_OUT } from "./table/left_out.mjs";
import { RESTRICTIONS } from "./table/restrictions.mjs";
import { APIS, CALLERS, NAMES, PLACES, WITH_ALL_WAYS } from "./table/ways.mjs";

const ROWS = [...FEATURES, ...RESTRICTIONS, ...APIS, ...NAMES, ...CALLERS, ...PLACES];

const tests = {
  "each setting is in the search, or is left out with a reason"({ all, usedIn }) {
    const files = [PLAIN, WITH_ALL_WAYS, ...ROWS.flatMap(({ settings, atStart }) => [settings ?? {}, atStart ?? {}])];
    const used = [
      ...files.map((settings) => usedIn(fileShapeOf(settings))),
      ...FEATURES.map(({ person = {} }) => usedIn(person, "A person's settings")),
    ].reduce((some, more) => some.union(more));
    const leftOut = new Set(
      LEFT_OUT.flatMap(({ fields }) => Object.entries(fields)).flatMap(([section, names]) =>
        names === "*"
          ? [...all].filter((name) => name.startsWith(`${section}.`))
          : names.split(/\s+/).map((name) => `${section}.${name}`),
      ),
    );
    console.log(`  ${used.size} of ${all.size} settings are in the search.`);
    assert.deepEqual(
      [...all.difference(used).difference(leftOut)],
      [],
      "Give these settings a harmless value in table/features.mjs, or a reason in table/left_out.mjs.",
    );
    assert.deepEqual([...leftOut.difference(all.difference(used))], [], "Delete these from table/left_out.mjs.");
  },

  "no two rows have the same name"() {
    const names = ROWS.map(({ name }) => name);
    assert.deepEqual(
      names.filter((name, at) => names.indexOf(name) !== at),
      [],
    );
  },
};

export const suites = [
  { name: "table", open: async (build) => ({ ...(await readSettings(build)), close() {} }), tests },
];
