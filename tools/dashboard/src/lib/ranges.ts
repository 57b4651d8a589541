// The range of time that a page covers, and the days, hours or minutes that the gateway divides it into.
import { useEffect, useMemo } from "preact/hooks";
import { ApiError, revision, toast } from "./api";
import { DAY_MS, HOUR_MS, day, iso } from "./format";
import { type Resource, useGet } from "./hooks";
import { type Query, pageName, param, withQuery } from "./router";
import { fromClock, inUtc, localZone, toClock, zoneName } from "./zone";

/** `until` is excluded, and empty for a range that reaches up to now. */
export type Range = Record<"since" | "until", string>;

const daysMs = (number: number) => () => fromClock(Date.parse(day(toClock(Date.now()) - (number - 1) * DAY_MS)));

/** Days are whole days, with today. */
export const RECENT = new Map([
  ["1h", () => Date.now() - HOUR_MS],
  ["24h", () => Date.now() - DAY_MS],
  ["7d", daysMs(7)],
  ["30d", daysMs(30)],
  ["90d", daysMs(90)],
]);

export const isMonth = (name: string) => /^2\d{3}-(0[1-9]|1[0-2])$/.test(name);
/** People shows spend beside budgets, which are mostly monthly. */
const usualRange = () => (pageName.value === "people" ? day(toClock(Date.now())).slice(0, 7) : "7d");
export const rangeName = () => (RECENT.has(param("range")) || isMonth(param("range")) ? param("range") : usualRange());

/** The clock time at which a month begins, so many months after the one of `clockMs`. */
export const monthClockMs = (clockMs: number, later: number) =>
  Date.UTC(new Date(clockMs).getUTCFullYear(), new Date(clockMs).getUTCMonth() + later);

/** The clock time at which `today`, `yesterday`, 2026-01-31 or 20260131 begins. NaN for any other text. */
function dayClockMs(name: string) {
  const ago = ["today", "yesterday"].indexOf(name);
  const date = ago < 0 ? name.replace(/^(2\d{3})(\d\d)(\d\d)$/, "$1-$2-$3") : day(toClock(Date.now()) - ago * DAY_MS);
  const startMs = Date.parse(date);
  return startMs && day(startMs) === date ? startMs : NaN;
}

/** The whole day or month that the text names, in the zone that pages show. */
export function period(name: string): Range | undefined {
  const startMs = isMonth(name) ? Date.parse(name) : dayClockMs(name);
  const endMs = isMonth(name) ? monthClockMs(startMs, 1) : startMs + DAY_MS;
  return startMs ? { since: iso(fromClock(startMs)), until: iso(fromClock(endMs)) } : undefined;
}

/** The bounds in the URL, which may be empty. As with a command's options, `until` includes a day or a month. */
export function ownRange(): Range {
  const oneDay = dayClockMs(param("range")) ? param("range") : "";
  const bound = (name: keyof Range) => period(param(name) || oneDay)?.[name] ?? param(name);
  return { since: bound("since"), until: bound("until") };
}

/** Takes a bound as the gateway does: RFC 3339 or Unix seconds. */
export const boundMs = (bound: Query[string]) => Number(bound) * 1000 || Date.parse(String(bound));

const named = (name: string): Range => period(name) ?? { since: iso(RECENT.get(name)?.() ?? 0), until: "" };

/** A relative range stands still until it is chosen again or the page is refreshed. */
export function useRange(): Range {
  const { since, until } = useMemo(() => named(rangeName()), [rangeName(), revision.value, inUtc.value]);
  const own = ownRange();
  return own.since ? own : { since, until: own.until || until };
}

export const spanMs = ({ since, until }: Query) => (until ? boundMs(until) : Date.now()) - boundMs(since);

export const STEPS_MS: Record<string, number> = { day: DAY_MS, hour: HOUR_MS, minute: 60_000 };

/** The clock time at which a day, an hour or a minute begins: 2026-01-31, 2026-01-31T09 or 2026-01-31T09:30. */
export const stepClockMs = (name: string | null) => Date.parse(`${name}${"T00:00Z".slice((name ?? "").length - 10)}`);

/** Every step from the first of these rows to the last, as clock times. */
export function everyStep(rows: { name: string | null }[], stepMs: number): number[] {
  const starts = [...new Set(rows.map((row) => stepClockMs(row.name)))];
  const firstMs = Math.min(...starts);
  return Array.from({ length: (Math.max(...starts) - firstMs) / stepMs + 1 }, (_, at) => firstMs + at * stepMs);
}

/** Adds the zone where the query groups by time. */
export const inZone = (query: Query): Query =>
  [query.by, query.then].some((name) => String(name) in STEPS_MS) ? { ...query, time_zone: zoneName() } : query;

/** Changes to UTC if the gateway's host does not know the browser's zone. */
export function useZoned<T>(path: string, query: Query, key?: string): Resource<T> {
  const resource = useGet<T>(withQuery(path, inZone(query)), 0, key);
  const refused = resource.error instanceof ApiError && resource.error.param === "time_zone";
  useEffect(() => {
    if (!refused) return;
    inUtc.value = true;
    toast.value = `The gateway's host does not know the time zone ${localZone}, so times are UTC.`;
  }, [refused]);
  return resource;
}
