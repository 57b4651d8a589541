// Which keys a budget refuses now. Receipts tell it, so it holds for all nodes and within the admin's bounds.
import { ask } from "./api";
import { type Budget, left } from "./budgets";
import { DAY_MS, day, iso } from "./format";
import { type List, useLoaded } from "./hooks";
import { getPath } from "./json";
import { type Nusd, parseUsd } from "./money";
import type { Key, Receipt } from "./objects";
import { stepClockMs } from "./ranges";
import { type Query, withQuery } from "./router";
import { type Team, type Workspace, boundTo } from "./tenants";
import { toClock, zonedDateTime } from "./zone";

/** A key got 402, and none of its requests has been served since. */
interface Streak {
  key: Key;
  receipt: Receipt; // the newest refusal
  sinceMs: number; // the minute of the first refusal since the key was last served
}

export interface Refusal extends Streak {
  scope: string;
  window: string; // or per_request
  needed?: Nusd; // the most that the request could have cost
  budget?: Budget; // if it has a row that the admin may see
  team?: Team;
  workspace?: Workspace;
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

async function streakOf(id: string, signal: AbortSignal): Promise<Streak[]> {
  const newest = async (query: Query) =>
    (await rowsOf<Receipt>("/admin/receipts", { ...query, key: id, limit: 1 }, signal))[0];
  const served = await newest({ status: "2xx" });
  const receipt = await newest({ status: 402, since: served?.timestamp });
  // A run's bound leaves the key's other runs alone, and a provider's own 402 has no scope.
  if (!receipt?.error?.scope || receipt.error.scope === "run") return [];
  const key = (await rowsOf<Key>("/admin/keys", { search: id }, signal)).find((each) => each.id === id);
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

/** Only a refusal's message names its tag, its bound by model and its amount. */
function explain(streak: Streak, budgets: Budget[]): Refusal {
  const { key, receipt } = streak;
  const [scope, window, message] = [
    receipt.error?.scope ?? "",
    receipt.error?.kind ?? "",
    receipt.error?.message ?? "",
  ];
  const [, tag, match = null] =
    /^The \w+ budget of (?:the tag )?(.*?)(?: for the models (.*))? has no room/.exec(message) ?? [];
  const id = { key: key.id, team: receipt.team, workspace: key.workspace, endpoint: receipt.endpoint, tag }[scope];
  const fits = (each: Budget) =>
    each.scope === scope &&
    each.id === id &&
    each.workspace === key.workspace &&
    each.window === window &&
    each.match === match;
  const needed = parseUsd(/may cost up to ([\d.]+) USD/.exec(message)?.[1] ?? "");
  return { ...streak, scope, window, needed, budget: budgets.find(fits) };
}

/** False once the request would fit: the budget was raised, reset or removed, or a new window has begun. */
function stands({ key, receipt, scope, window, needed, budget, team, workspace }: Refusal) {
  if (scope === "team" && key.team !== receipt.team) return false;
  if (needed === undefined || scope === "balance") return true;
  if (budget) return left(budget) - budget.reserved_usd < needed;
  const owner = { key, team, workspace, user: workspace?.users }[scope];
  const limit = getPath(owner, `budget.${window}_usd`) as Nusd | null | undefined;
  if (window === "per_request") return !owner || (limit != null && limit < needed);
  // An end user's budget has no row, and a team's admin does not get the workspace's rows.
  return scope === "user" || (boundTo() === "team" && scope !== "key" && scope !== "team");
}

async function loadRefusals(query: Query, signal: AbortSignal): Promise<Refusal[]> {
  const streaks = await loadStreaks(query, signal);
  if (!streaks.length) return [];
  const [budgets, teams, workspaces] = await Promise.all([
    allOf<Budget>("/admin/budgets", signal),
    allOf<Team>("/admin/teams?limit=1000", signal),
    allOf<Workspace>("/admin/workspaces?limit=1000", signal),
  ]);
  return streaks
    .map((streak) => ({
      ...explain(streak, budgets),
      team: teams.find(({ id }) => id === streak.key.team),
      workspace: workspaces.find(({ id }) => id === streak.key.workspace),
    }))
    .filter(stands);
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
export function refuserOf({ scope, window, budget, receipt }: Refusal) {
  const whose = {
    key: "Its own",
    team: "Its team's",
    workspace: "The workspace's",
    tag: budget ? `The tag ${budget.id}'s` : "A tag's",
    endpoint: `The endpoint ${receipt.endpoint}'s`,
    user: "An end user's",
  }[scope];
  if (!whose) return "The workspace's balance";
  const what = window === "per_request" ? "budget for one request" : `${window} budget`;
  return `${whose} ${what}${budget?.match ? ` for the models ${budget.match}` : ""}`;
}
