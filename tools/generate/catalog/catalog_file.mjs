// Writes the catalog's file format (docs/reference/providers.md), one row a line, as route/providers/catalog/built_in.c reads it.

function flow(value) {
  if (Array.isArray(value)) return `[${value.map(flow).join(", ")}]`;
  if (typeof value !== "object") return String(value);
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{ ${members.map(([name, member]) => `${name}: ${flow(member)}`).join(", ")} }`;
}

// Without an exponent, and with no more decimals than the gateway takes.
export const decimal = (number, digits = 6) => number?.toFixed(digits).replace(/\.?0+$/, "");

// `providers` holds pairs of a name and rows. A row's `names` is a list of patterns.
export function catalogFile({ comment, source, providers }) {
  const lines = [...comment.map((line) => `# ${line}`), `source: "${source}"`, "providers:"];
  for (const [name, rows] of providers) {
    lines.push(`- name: "${name}"`, "  models:");
    for (const { names, ...fields } of rows) {
      const odd = names.find((pattern) => /[\s"\\]/.test(pattern));
      if (odd) throw new Error(`${name}: the name ${odd} has a space, a quote or a backslash`);
      lines.push(`  - ${flow({ names: `"${[...new Set(names)].join(" ")}"`, ...fields })}`);
    }
  }
  return `${lines.join("\n")}\n`;
}
