// Straight-line forecasts. Less than an hour's spend says too little, and gives none.
const SHORTEST_BASIS_MS = 3_600_000;

export const FORECAST_BASIS_MS = 7 * 24 * 3_600_000;

/**
 * This month's spend so far, and its rest at the rate of the last week, or of the time since the first spend.
 * It takes clock times.
 */
export function monthEndUsd(hours: { startMs: number; usd: number }[], nowMs: number): number | null {
  const now = new Date(nowMs);
  const monthMs = (ahead: number) => Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + ahead);
  const since = (ms: number) => hours.reduce((total, hour) => total + (hour.startMs >= ms ? hour.usd : 0), 0);
  const basisMs = Math.min(FORECAST_BASIS_MS, nowMs - Math.min(...hours.map((hour) => hour.startMs)));
  if (basisMs < SHORTEST_BASIS_MS) return null;
  return since(monthMs(0)) + (since(nowMs - basisMs) * (monthMs(1) - nowMs)) / basisMs;
}

/** When a budget of which `share` has gone since `startMs` will be used up. */
export function runsOutMs(share: number, startMs: number, nowMs: number): number | null {
  return nowMs - startMs < SHORTEST_BASIS_MS ? null : startMs + (nowMs - startMs) / share;
}
