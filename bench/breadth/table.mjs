// The results as a table, the worst ratio first.
const GROWTH_MAX = 15, // of instructions, for ten times the input
  COPIES_MAX = 1.5; // of a response that only passes
export const HOLD_MS_MAX = 5;

const figure = (number) => (Number.isFinite(number) ? number.toFixed(number < 1 ? 2 : number < 20 ? 1 : 0) : "");
const marked = (number, most) => (number > most ? `**${figure(number)}**` : figure(number));
const ratioOf = ({ large, floor }) => large / floor;
const badness = (result) => (result.error ? Number.MAX_VALUE : ratioOf(result) || 0);

const COLUMNS = [
  ["Row", "---", ({ row }) => row.name],
  ["Large input", "---", ({ row, size }) => `${size.toLocaleString("en")} ${row.unit}`],
  ["Small", "--:", ({ small }) => figure(small)],
  ["Large", "--:", ({ large, error }) => (error ? "**fails**" : figure(large))],
  ["Growth", "--:", ({ small, large }) => marked(large / small, GROWTH_MAX)],
  ["Floor", "---", ({ row, floor }) => (floor ? `${figure(floor)}, ${row.floor.name}` : "")],
  ["Ratio", "--:", (result) => marked(ratioOf(result), result.target)],
  ["Target", "--:", ({ target }) => target ?? ""],
  [
    "Peak MiB (rise)",
    "--:",
    ({ peakMib, riseMib }) => (peakMib ? `${peakMib.toFixed(0)} (${riseMib.toFixed(0)})` : ""),
  ],
  ["Copies", "--:", ({ riseMib, passedBytes }) => marked((riseMib * 2 ** 20) / passedBytes, COPIES_MAX)],
  ["Hold, ms", "--:", ({ holdMs }) => marked(holdMs, HOLD_MS_MAX)],
];

const line = (cells) => `| ${cells.join(" | ")} |`;
export const lineOf = (result) => line(COLUMNS.map(([, , cell]) => cell(result)));

export const tableOf = (results) =>
  [
    line(COLUMNS.map(([head]) => head)),
    line(COLUMNS.map(([, rule]) => rule)),
    ...results.toSorted((a, b) => badness(b) - badness(a)).map(lineOf),
  ].join("\n");
