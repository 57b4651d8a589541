// Who would notice, for the dialog of an action that cannot be undone.
import { DAY_MS, counted, day } from "../lib/format";
import { useGet } from "../lib/hooks";
import type { Model } from "../lib/objects";
import { type Query, withQuery } from "../lib/router";
import { groupOf, useGroups } from "./groups";
import { Loaded } from "./layout";
import { BREAKDOWN, type Breakdown, type Row } from "./spend";

const DAYS = 7;
const SHOWN = 8;

export function Items({ of }: { of: string[] }) {
  return (
    <ul class="items">
      {of.slice(0, SHOWN).map((item) => (
        <li>{item}</li>
      ))}
      {of.length > SHOWN && <li>and {of.length - SHOWN} more</li>}
    </ul>
  );
}

/** The callers of the receipts that `filter` selects, by two dimensions. */
export function Affected({ filter, by, then }: { filter: Query; by: string; then: string }) {
  const groups = useGroups();
  const since = `${day(Date.now() - DAYS * DAY_MS)}T00:00:00Z`;
  const callers = useGet<Breakdown>(withQuery(BREAKDOWN, { ...filter, by, then, since }));
  function line(row: Row) {
    const group = groupOf(row, by, then);
    const names = [by, then].flatMap((each) => (group[each] == null ? [] : groups.label(each, group)));
    return `${names.join(" · ") || "Unnamed callers"}: ${counted(row.requests, "request")}`;
  }
  return (
    <Loaded from={callers}>
      {({ data }) => (
        <div>
          <p>
            <b>{data.length ? "These have" : "Nobody has"} used it in the last week.</b>
          </p>
          <Items of={data.toSorted((a, b) => b.requests - a.requests).map(line)} />
        </div>
      )}
    </Loaded>
  );
}

/** The other models that fall back to one that is deleted. */
export function LostFallback({ models, gone }: { models: Model[]; gone: string[] }) {
  const names = new Set(models.flatMap(({ id, aliases }) => (gone.includes(id) ? [id, ...aliases] : [])));
  const users = models.filter(({ id, fallback }) => !gone.includes(id) && fallback.some((name) => names.has(name)));
  if (!users.length) return null;
  return (
    <div>
      These lose a fallback, and fail while their own deployments are down or paused:
      <Items of={users.map(({ id }) => id)} />
    </div>
  );
}
