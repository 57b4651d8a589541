// Which keys and people a budget refuses now. Receipts tell it, so it holds for all nodes and within the admin's bounds.
import { ApiError, ask } from "./api";
import { type Budget, type Limit, budgetId, isCounted, kindOfBudget, lacks, locate, windowStart } from "./budgets";
import { DAY_MS, iso } from "./format";
import { type List, allOf, useLoaded } from "./hooks";
import type { Nusd } from "./money";
import type { Key, Receipt, Stored } from "./objects";
import { type Profile, amountOf, loadProfile, nameOfPerson, personId } from "./people";
import { stepClockMs } from "./ranges";
import { type Quoted, exceeds, quotedIn } from "./refusal_text";
import { type Query, withQuery } from "./router";
import { may } from "./session";
import { type Lookup, type Team, type Workspace, lookupIn } from "./tenants";
import { shortTime } from "./zone";

/** A key got 402, or one person with it, and none of their requests has been served since. */
interface Streak {
  key: Key;
  receipt: Receipt; // the newest refusal
  sinceMs: number; // the minute of the first refusal since they were last served
}

export interface Refusal extends Streak, Limit, Quoted {
  budget?: Budget; // if it has a row with amounts that the admin may see
  balance?: Nusd; // if that refuses, and the admin may see it
  owner?: Stored; // whose settings have the limit, unless that is a person's, an endpoint's or a balance
  person?: Profile; // whose own budget refuses, while the key serves others
}

/** The filter for the receipts of a key, or of one person with that key. */
type Caller = Record<"key", string> & Partial<Record<"user", string>>;

/** Each caller takes a few requests, so only the keys and the people with the most refusals are followed up. */
const CALLERS_MAX = 100;
const CALLERS_AT_ONCE = 3;
const PAUSE_MS = 30_000;

async function rowsOf<T>(path: string, query: Query, signal: AbortSignal) {
  return (await ask<List<T>>("GET", withQuery(path, query), { signal })).data;
}

const refusedBy = (by: string, query: Query, signal: AbortSignal) =>
  rowsOf<{ name: string | null; then?: string | null; requests: number }>(
    "/admin/spend/breakdown",
    { ...query, status: 402, by, limit: 65_536 },
    signal,
  );

async function firstRefusalMs(caller: Caller, servedAt: string | undefined, signal: AbortSignal) {
  const first = async (step: string, until?: string) =>
    Math.min(
      ...(await refusedBy(step, { ...caller, since: servedAt, until }, signal)).map(({ name }) => stepClockMs(name)),
    );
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

async function streakOf(caller: Caller, signal: AbortSignal): Promise<Streak[]> {
  const newest = async (query: Query) =>
    (await rowsOf<Receipt>("/admin/receipts", { ...query, ...caller, limit: 1 }, signal))[0];
  const receipt = await newest({ status: 402 });
  const scope = receipt?.error?.scope;
  // A run's bound and a person's budget leave the key's other callers alone, and a provider's own 402 has no scope.
  if (!scope || scope === "run" || (scope === "user") !== !!caller.user) return [];
  const served = await newest({ status: "2xx" });
  if (served && Date.parse(served.timestamp) > Date.parse(receipt.timestamp)) return [];
  const key = await findKey(caller.key, signal);
  if (key?.status !== "active") return [];
  const firstMs = await firstRefusalMs(caller, served?.timestamp, signal);
  return [{ key, receipt, sinceMs: Math.min(firstMs, Date.parse(receipt.timestamp)) }];
}

async function inTurns<T, Result>(items: T[], load: (item: T) => Promise<Result>) {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += CALLERS_AT_ONCE)
    results.push(...(await Promise.all(items.slice(at, at + CALLERS_AT_ONCE).map(load))));
  return results;
}

async function loadStreaks(query: Query, signal: AbortSignal): Promise<Streak[]> {
  const mostRefused = async (then?: string) =>
    (await refusedBy("key", { ...query, then, since: iso(Date.now() - DAY_MS) }, signal))
      .sort((a, b) => b.requests - a.requests)
      .flatMap((row): Caller[] => (row.name && (!then || row.then) ? [{ key: row.name, user: row.then ?? "" }] : []))
      .slice(0, CALLERS_MAX);
  const keys = await mostRefused();
  const people = keys.length ? await mostRefused("user") : [];
  return (await inTurns([...keys, ...people], (caller) => streakOf(caller, signal))).flat();
}

async function explain(streak: Streak, budgets: Budget[], tenants: Lookup, signal: AbortSignal): Promise<Refusal> {
  const { key, receipt } = streak;
  const { team, endpoint, user = "" } = receipt;
  const [scope, window] = [receipt.error?.scope ?? "", receipt.error?.kind ?? ""];
  const quoted = quotedIn(receipt.error?.message ?? "");
  const ids = { key: key.id, team, workspace: key.workspace, endpoint, tag: quoted.tag, user };
  const limit = { scope, id: ids[scope as keyof typeof ids] ?? "", match: quoted.match, window };
  const workspace = tenants.workspace(key.workspace);
  const person =
    scope === "user" ? await loadProfile({ workspace: key.workspace, id: user, team }, tenants, signal) : undefined;
  const asksBalance = scope === "balance" && may("GET /admin/workspaces/{id}/balance");
  const account = asksBalance
    ? await ask<{ balance_usd: Nusd }>("GET", `/admin/workspaces/${key.workspace}/balance`, { signal })
    : undefined;
  const rows = person?.windows.filter(isCounted) ?? budgets;
  return {
    ...streak,
    ...quoted,
    ...limit,
    person,
    balance: account?.balance_usd,
    budget: rows.find((each) => budgetId(each) === budgetId({ ...limit, workspace: key.workspace })),
    owner: { key, team: tenants.team(team), workspace, tag: workspace }[scope],
  };
}

/** The amount of a limit whose spend the admin cannot see, and when its window began. */
function settingOf(refusal: Refusal) {
  const { person, owner = {}, window, match } = refusal;
  if (person) {
    const row = person.windows.find((each) => each.window === window && each.match === match);
    const perRequest = amountOf(person, "per_request")?.value;
    return { amount: window === "per_request" ? perRequest : row?.limit_usd, startsAt: row?.starts_at ?? "" };
  }
  const { amount, timeZone } = locate(owner, refusal);
  return { amount, startsAt: windowStart(window, timeZone, Date.now()) };
}

/** False once the request would fit: the budget was raised, reset or removed, money was deposited, or a new window has begun. */
function stands(refusal: Refusal) {
  const { key, receipt, scope, window, needed = 0n, limit, budget, balance, person } = refusal;
  if ((scope === "team" && key.team !== receipt.team) || person?.disabled) return false;
  if (budget) return lacks(budget, needed);
  if (scope === "balance") return balance === undefined || balance <= 0n || balance < needed;
  const { amount, startsAt } = settingOf(refusal);
  if (amount == null) return false;
  if (window === "per_request") return amount < needed;
  return !exceeds(amount, limit) && Date.parse(startsAt) <= Date.parse(receipt.timestamp);
}

async function loadRefusals(query: Query, signal: AbortSignal): Promise<Refusal[]> {
  const streaks = await loadStreaks(query, signal);
  if (!streaks.length) return [];
  const [budgets, teams, workspaces] = await Promise.all([
    allOf<Budget>("/admin/budgets", signal),
    allOf<Team>("/admin/teams?limit=1000", signal),
    allOf<Workspace>("/admin/workspaces?limit=1000", signal),
  ]);
  const tenants = lookupIn(teams, workspaces);
  const refusals = await inTurns(streaks, (streak) => explain(streak, budgets, tenants, signal));
  return refusals.filter(stands);
}

export type PersonRefusal = Refusal & Required<Pick<Refusal, "person">>;

/**
 * The active keys (`rows`) and the `people` that got 402 within the last day, and would get it again.
 * `query` narrows the receipts.
 */
export function useRefusals(query: Query = {}) {
  const refusals = useLoaded(withQuery("refusals", query), (_, signal) => loadRefusals(query, signal), PAUSE_MS);
  const all = refusals.data ?? [];
  // A person may be refused with several keys.
  const people = new Map(
    all.flatMap((each) => (each.person ? [[personId(each.key.workspace, each.id), each as PersonRefusal]] : [])),
  );
  return { ...refusals, rows: all.filter(({ person }) => !person), people: [...people.values()] };
}

export type Refusals = ReturnType<typeof useRefusals>;

export const refusingSince = (sinceMs: number, verb = "Refusing") => `${verb} since ${shortTime(sinceMs)}`;

export const refusedSince = ({ sinceMs, person }: Refusal) => refusingSince(sinceMs, person && "Refused");

/** Which budget refuses, as the subject of a sentence: "Its team's daily budget". */
export function refuserOf({ scope, id, match, window, person }: Refusal) {
  const whose = {
    key: "Its own",
    team: "Its team's",
    workspace: "The workspace's",
    tag: `The tag ${id}'s`,
    endpoint: `The endpoint ${id}'s`,
    user: person && `${nameOfPerson(person)}'s`,
  }[scope];
  if (!whose) return "The workspace's balance";
  return `${whose} ${kindOfBudget(window)}${match ? ` for the models ${match}` : ""}`;
}
