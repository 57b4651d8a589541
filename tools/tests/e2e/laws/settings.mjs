// The settings that the configuration's reference has, and those of them that a configuration uses.
// A setting is named by its section and its field, as in "Budget.daily_usd", wherever that section recurs.
import { run } from "../support/harness.mjs";

const TOP = "Top level";
const anchorOf = (heading) =>
  heading
    .toLowerCase()
    .replaceAll(" ", "-")
    .replace(/[^\w-]/g, "");

// Gives each section its `fields` with their types, the sections whose fields it `borrows`, and whether it `isByName`.
function sectionsOf(page) {
  const sections = page
    .split(/^#{2,3} /m)
    .slice(1)
    .map((text) => ({
      name: text.slice(0, text.indexOf("\n")),
      isByName: text.includes("Type: map of named maps"),
      fields: new Map(text.matchAll(/^\| `(\w+)` \| (.*?) \|/gm).map(([, field, type]) => [field, type])),
      borrows: [...text.matchAll(/^As in \[.*?\]\(#(.*?)\)/gm)].map(([, anchor]) => anchor),
    }));
  return new Map(sections.map((section) => [anchorOf(section.name), section]));
}

export async function readSettings(build) {
  const sections = sectionsOf((await run(`${build}/reference`, ["configuration"])).stdout);

  // The section that describes the field, and the one that describes its value if that is a map.
  function find(section, field) {
    const own = sections.get(anchorOf(section.name === TOP ? field : `${section.name}.${field}`)),
      type = section.fields.get(field);
    if (type)
      return {
        owner: section,
        inner: sections.get(/^\[.*maps?\]\(#(.*)\)/.exec(type)?.[1]),
        isByName: type.includes("named"),
      };
    if (own) return { inner: own, isByName: own.isByName };
    return section.borrows.map((anchor) => find(sections.get(anchor), field)).find(Boolean);
  }

  function* usedIn(value, section) {
    if (Array.isArray(value)) for (const item of value) yield* usedIn(item, section);
    else
      for (const [field, member] of Object.entries(value)) {
        const found = find(section, field);
        if (!found) throw new Error(`The reference has no field "${field}" in ${section.name}.`);
        if (found.owner) yield `${found.owner.name}.${field}`;
        if (found.inner) yield* usedIn(found.isByName ? Object.values(member) : member, found.inner);
      }
  }

  return {
    all: new Set(
      [...sections.values()].flatMap(({ name, fields }) => [...fields.keys()].map((field) => `${name}.${field}`)),
    ),
    usedIn: (value, section = TOP) => new Set(usedIn(value, sections.get(anchorOf(section)))),
  };
}
