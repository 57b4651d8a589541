// The time zone that pages show: the browser's, until the user chooses UTC.
// A "clock time" is what the clocks of that zone show, in milliseconds as if it were UTC.
import { signal } from "@preact/signals";
import { dateTime, day, iso } from "./format";

const STORED_ZONE = "tollgate.zone";

export const localZone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
export const inUtc = signal(localZone === "UTC" || localStorage.getItem(STORED_ZONE) === "UTC");

export function chooseUtc(utc: boolean) {
  inUtc.value = utc;
  if (utc) localStorage.setItem(STORED_ZONE, "UTC");
  else localStorage.removeItem(STORED_ZONE);
}

/** For the parameter time_zone. */
export const zoneName = () => (inUtc.value ? null : localZone);
export const zoneWords = () => (inUtc.value ? "UTC" : "local time");
export const zoned = (title: string) => `${title} (${inUtc.value ? "UTC" : "local"})`;

export const toClock = (ms: number) => (inUtc.value ? ms : ms - new Date(ms).getTimezoneOffset() * 60_000);
export const fromClock = (clockMs: number) => (inUtc.value ? clockMs : Date.parse(iso(clockMs).slice(0, -1)));
export const zonedDateTime = (time: number | string) => dateTime(toClock(new Date(time).getTime()));
export const zonedMinute = (time: number | string) => zonedDateTime(time).slice(0, 16);

/** "10:29", with the day if it is not today. */
export const shortTime = (time: number | string) => zonedMinute(time).replace(`${day(toClock(Date.now()))} `, "");
