// Controls whose values are in the address.
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { revision } from "../lib/api";
import type { Edits, Field } from "../lib/fields";
import { DAY_MS, HOUR_MS, day, iso } from "../lib/format";
import { navigate, param, params, setParams, urlWith } from "../lib/router";
import { Input, submitting } from "./form";

/** A choice applies at once, and a text with Enter or when it loses the focus. */
export function Filters({ fields, more = [], defaults = {} }: { fields: Field[]; more?: Field[]; defaults?: Edits }) {
  const applied = params([...fields, ...more].map(({ path }) => path));
  const [edits, setEdits] = useState<Edits>({});
  const [expanded, setExpanded] = useState(false);
  useLayoutEffect(() => setEdits({}), [JSON.stringify(applied)]);
  const apply = () => Object.entries(edits).some(([name, text]) => text !== param(name)) && setParams(edits);
  const clear = () => setParams(Object.fromEntries(Object.keys(applied).map((name) => [name, null])));
  return (
    <form class="filters" role="search" aria-label="Filters" onSubmit={submitting(apply)} onChange={apply}>
      {[...fields, ...more.filter(({ path }) => expanded || applied[path])].map(({ path, ...field }) => (
        <Input
          key={path}
          field={field}
          text={edits[path] ?? (applied[path] || defaults[path] || "")}
          onText={(text) =>
            field.kind === "select" ? setParams({ [path]: text }) : setEdits({ ...edits, [path]: text })
          }
        />
      ))}
      <div class="row">
        <button hidden>Apply</button>
        {more.length > 0 && (
          <button type="button" aria-expanded={expanded} onClick={() => setExpanded(!expanded)}>
            More filters
          </button>
        )}
        {Object.values(applied).some(Boolean) && (
          <button type="button" class="quiet" onClick={clear}>
            Clear
          </button>
        )}
      </div>
    </form>
  );
}

export function Search() {
  return (
    <div role="search">
      <input
        type="search"
        aria-label="Search"
        placeholder="Search"
        value={param("q")}
        onInput={(event) => navigate(urlWith({ q: event.currentTarget.value }), "replaceState")}
      />
    </div>
  );
}

export const searchFinds = (...texts: unknown[]) => texts.join(" ").toLowerCase().includes(param("q").toLowerCase());

// Days are whole UTC days with today, so that sums equal those of /admin/spend.
const days = (number: number) => () => day(Date.now() - (number - 1) * DAY_MS);
const RANGES = new Map([
  ["1h", () => iso(Date.now() - HOUR_MS)],
  ["24h", () => iso(Date.now() - DAY_MS)],
  ["7d", days(7)],
  ["30d", days(30)],
  ["90d", days(90)],
]);

const rangeName = () => (RANGES.has(param("range")) ? param("range") : "7d");

/** A relative range stands still until it is chosen again or the page is refreshed. */
export function useRange() {
  const start = useMemo(() => RANGES.get(rangeName())?.(), [rangeName(), revision.value]);
  return { since: param("since") || start, until: param("until") };
}

export function RangePicker() {
  return (
    <div class="segments" role="group" aria-label="Time range">
      {[...RANGES.keys()].map((range) => (
        <button
          type="button"
          aria-pressed={!param("since") && range === rangeName()}
          onClick={() => setParams({ range, since: null, until: null })}
        >
          {range}
        </button>
      ))}
    </div>
  );
}
