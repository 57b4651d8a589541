// An amount is a whole number of nano-USD, from the gateway's digits to the screen and back.
export type Nusd = bigint;

const NUSD_PER_USD = 1_000_000_000n;

export function parseUsd(text: string): Nusd | undefined {
  const [, whole, fraction = ""] = /^(-?\d+)(?:\.(\d{1,9}))?$/.exec(text) ?? [];
  return whole === undefined ? undefined : BigInt(whole + fraction.padEnd(9, "0"));
}

function split(amount: Nusd) {
  const size = amount < 0n ? -amount : amount;
  return {
    sign: amount < 0n ? "-" : "",
    whole: size / NUSD_PER_USD,
    fraction: String(size % NUSD_PER_USD).padStart(9, "0"),
  };
}

/** The amount as the gateway writes it: 0.00000525. */
export function decimalUsd(amount: Nusd): string {
  const { sign, whole, fraction } = split(amount);
  return `${sign}${whole}.${fraction}`.replace(/\.?0*$/, "");
}

/** The exact amount in two parts: cents or three significant digits, and the rest. */
export function usdParts(amount: Nusd): [string, string] {
  const { sign, whole, fraction } = split(amount);
  const digits = fraction.endsWith("0000000") ? fraction.slice(0, 2) : fraction;
  const lead = whole ? 2 : digits.search(/[1-9]/) + 3;
  return [`${sign}$${whole.toLocaleString("en-US")}.${digits.slice(0, lead)}`, digits.slice(lead)];
}

export const sumUsd = (amounts: Nusd[]): Nusd => amounts.reduce((sum, amount) => sum + amount, 0n);

/** For drawing and for estimates, never for sums. */
export const approximateUsd = (amount: Nusd): number => Number(amount) / Number(NUSD_PER_USD);
