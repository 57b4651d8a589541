// Numbers and times for people. The times here are UTC; zone.ts has the user's.
export const NONE = "–";
export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

type Figure = number | null | undefined;

function formatter(options: Intl.NumberFormatOptions) {
  const format = new Intl.NumberFormat("en-US", options);
  return (value: Figure) => (value == null || !Number.isFinite(value) ? NONE : format.format(value));
}

export const count = formatter({});
export const compact = formatter({ notation: "compact", maximumSignificantDigits: 3 });
export const percent = formatter({ style: "percent", maximumFractionDigits: 1 });
const threeDigits = formatter({ maximumSignificantDigits: 3 });
const cents = formatter({ style: "currency", currency: "USD" });
const belowCents = formatter({ style: "currency", currency: "USD", maximumSignificantDigits: 3 });

export const counted = (number: number, noun: string) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;
export const roundedUsd = (usd: Figure) => (usd && Math.abs(usd) < 0.1 ? belowCents(usd) : cents(usd));
export const price = formatter({ style: "currency", currency: "USD", maximumFractionDigits: 9 });

function inUnits(units: Record<string, number>) {
  return (value: Figure) => {
    if (value == null) return NONE;
    const [name, size] = Object.entries(units).findLast(
      ([, size], index) => !index || Math.abs(value || 1) >= size,
    ) ?? ["", 1];
    return `${threeDigits(value / size)} ${name}`;
  };
}

/** Takes milliseconds. */
export const duration = inUnits({ µs: 0.001, ms: 1, s: 1000, min: 60_000, h: HOUR_MS, d: DAY_MS });
export const bytes = inUnits({ B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 });

export const iso = (time: number | string) => new Date(time).toISOString();
export const day = (time: number | string) => iso(time).slice(0, 10);
export const dateTime = (time: number | string) => iso(time).slice(0, 19).replace("T", " ");

export const words = (name: string) => name.replaceAll("_", " ");
export const sentence = (name: string) => words(name).replace(/^./, (first) => first.toUpperCase());
export const sum = <T>(rows: T[], of: (row: T) => number) => rows.reduce((total, row) => total + of(row), 0);
