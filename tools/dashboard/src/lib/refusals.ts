// Which keys a budget refuses now. Receipts tell it, so it holds for all nodes and within the admin's bounds.
import { ApiError, ask } from "./api";
import { type Budget, type Limit, budgetId, left, locate, windowAt } from "./budgets";
import { DAY_MS, day, iso } from "./format";
import { type List, useLoaded } from "./hooks";
import { type Nusd, parseUsd } from "./money";
import type { Key, Receipt, Stored } from "./objects";
import { stepClockMs } from "./ranges";
import { type Query, withQuery } from "./router";
import type { Team, Workspace } from "./tenants";
import { toClock, zonedDateTime } from "./zone";

/** A key got 402, and none of its requests has been served since. */
interface Streak {
  key: Key;
  receipt: Receipt; // the newest refusal
  sinceMs: number; // the minute of the first refusal since the key was last served
}

export interface Refusal extends Streak, Limit {
  needed?: Nusd; // the most that the request could have cost
  budget?: Budget; // if it has a row that the admin may see
  owner?: Stored; // whose settings have the limit, unless that is an endpoint's or a balance
}

/** Each key takes a few requests, so only those with the most refusals are followed up. */
const KEYS_MAX = 100;
const KEYS_AT_ONCE = 3;
const PAUSE_MS = 30_000;

async function rowsOf<T>(path: string, query: Query, signal: AbortSignal) {
  return (await ask<List<T>>("GET", withQuery(path, query), { signal })).data;
}

async function allOf<T>(path: string, signal: AbortSignal, cursor?: string): Promise<T[]> {
  const { data, next_cursor } = await ask<List<T>>("GET", withQuery(path, { cursor }), { signal });
  return next_cursor ? data.concat(await allOf<T>(path, signal, next_cursor)) : data;
}

const refusedBy = (by: string, query: Query, signal: AbortSignal) =>
  rowsOf<{ name: string | null; requests: number }>(
    "/admin/spend/breakdown",
    { ...query, status: 402, by, limit: 65_536 },
    signal,
  );

async function firstRefusalMs(key: string, servedAt: string | undefined, signal: AbortSignal) {
  const first = async (step: string, until?: string) =>
    Math.min(...(await refusedBy(step, { key, since: servedAt, until }, signal)).map(({ name }) => stepClockMs(name)));
  const dayMs = await first("day");
  return Number.isFinite(dayMs) ? first("minute", iso(dayMs + DAY_MS)) : dayMs;
}

/** Receipts outlast a key that has left the file, or the admin's bounds. */
async function findKey(id: string, signal: AbortSignal) {
  try {
    return await ask<Key>("GET", `/admin/keys/${id}`, { signal });
  } catch (error) {
    if (error instanceof ApiError && error.code === "key_not_found") return undefined;
    throw error;
  }
}

async function streakOf(id: string, signal: AbortSignal): Promise<Streak[]> {
  const newest = async (query: Query) =>
    (await rowsOf<Receipt>("/admin/receipts", { ...query, key: id, limit: 1 }, signal))[0];
  const served = await newest({ status: "2xx" });
  const receipt = await newest({ status: 402, since: served?.timestamp });
  // A run's bound leaves the key's other runs alone, and a provider's own 402 has no scope.
  if (!receipt?.error?.scope || receipt.error.scope === "run") return [];
  const key = await findKey(id, signal);
  if (key?.status !== "active") return [];
  const firstMs = await firstRefusalMs(id, served?.timestamp, signal);
  return [{ key, receipt, sinceMs: Math.min(firstMs, Date.parse(receipt.timestamp)) }];
}

async function loadStreaks(query: Query, signal: AbortSignal): Promise<Streak[]> {
  const waiting = (await refusedBy("key", { ...query, since: iso(Date.now() - DAY_MS) }, signal))
    .sort((a, b) => b.requests - a.requests)
    .flatMap(({ name }) => name ?? [])
    .slice(0, KEYS_MAX);
  const streaks: Streak[] = [];
  while (waiting.length)
    streaks.push(...(await Promise.all(waiting.splice(0, KEYS_AT_ONCE).map((id) => streakOf(id, signal)))).flat());
  return streaks;
}

const amountIn = ({ error }: Receipt, pattern: RegExp) => parseUsd(pattern.exec(error?.message ?? "")?.[1] ?? "");

/** Only a refusal's message names its tag, its bound by model and its amounts. */
function explain(streak: Streak, budgets: Budget[], teams: Team[], workspaces: Workspace[]): Refusal {
  const { key, receipt } = streak;
  const [scope, window] = [receipt.error?.scope ?? "", receipt.error?.kind ?? ""];
  const [, name, match = null] =
    /^The \w+ budget of (?:the tag )?(.*?)(?: for the models (.*))? has no room/.exec(receipt.error?.message ?? "") ??
    [];
  const ids = { key: key.id, team: receipt.team, workspace: key.workspace, endpoint: receipt.endpoint, tag: name };
  const limit = { scope, id: ids[scope as keyof typeof ids] ?? "", match, window };
  const workspace = workspaces.find(({ id }) => id === key.workspace);
  return {
    ...streak,
    ...limit,
    needed: amountIn(receipt, /may cost up to ([\d.]+) USD/),
    budget: budgets.find((each) => budgetId(each) === budgetId({ ...limit, workspace: key.workspace })),
    owner: { key, team: teams.find(({ id }) => id === receipt.team), workspace, tag: workspace, user: workspace }[
      scope
    ],
  };
}

/** False once the request would fit: the budget was raised, reset or removed, or a new window has begun. */
function stands(refusal: Refusal) {
  const { key, receipt, scope, window, needed = 0n, budget, owner } = refusal;
  if (scope === "team" && key.team !== receipt.team) return false;
  if (budget) return left(budget) - budget.reserved_usd < needed;
  if (!owner) return scope === "balance";
  // There is no row for one request, for an end user, or of a workspace for a team's admin. So the settings tell.
  const { amount, timeZone } = locate(owner, refusal);
  if (amount == null) return false;
  if (window === "per_request") return amount < needed;
  const isRaised = amount > (amountIn(receipt, / USD: of ([\d.]+) USD/) ?? amount);
  return !isRaised && Date.parse(windowAt(window, timeZone, Date.now()).starts_at) <= Date.parse(receipt.timestamp);
}

async function loadRefusals(query: Query, signal: AbortSignal): Promise<Refusal[]> {
  const streaks = await loadStreaks(query, signal);
  if (!streaks.length) return [];
  const [budgets, teams, workspaces] = await Promise.all([
    allOf<Budget>("/admin/budgets", signal),
    allOf<Team>("/admin/teams?limit=1000", signal),
    allOf<Workspace>("/admin/workspaces?limit=1000", signal),
  ]);
  return streaks.map((streak) => explain(streak, budgets, teams, workspaces)).filter(stands);
}

/** The active keys that got 402 within the last day, and would get it again. `query` narrows the receipts. */
export function useRefusals(query: Query = {}) {
  const refusals = useLoaded(withQuery("refusals", query), (_, signal) => loadRefusals(query, signal), PAUSE_MS);
  return { ...refusals, rows: refusals.data ?? [] };
}

export type Refusals = ReturnType<typeof useRefusals>;

/** "Refusing since 10:29", with the day if it is not today. */
export function refusingSince(sinceMs: number) {
  const time = zonedDateTime(sinceMs).slice(0, 16);
  return `Refusing since ${time.replace(`${day(toClock(Date.now()))} `, "")}`;
}

/** Which budget refuses, as the subject of a sentence: "Its team's daily budget". */
export function refuserOf({ scope, id, match, window }: Refusal) {
  const whose = {
    key: "Its own",
    team: "Its team's",
    workspace: "The workspace's",
    tag: `The tag ${id}'s`,
    endpoint: `The endpoint ${id}'s`,
    user: "An end user's",
  }[scope];
  if (!whose) return "The workspace's balance";
  const what = window === "per_request" ? "budget for one request" : `${window} budget`;
  return `${whose} ${what}${match ? ` for the models ${match}` : ""}`;
}
