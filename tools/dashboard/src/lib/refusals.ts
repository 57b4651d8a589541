// Which keys and people a budget refuses now. Receipts tell it, so it holds for all nodes and within the admin's bounds.
import { ask } from "./api";
import { type Budget, type Limit, budgetId, isCounted, kindOfBudget, lacks, locate, windowStart } from "./budgets";
import { DAY_MS, iso } from "./format";
import { type List, allOf, byIds, useLoaded } from "./hooks";
import type { Nusd } from "./money";
import type { Key, Receipt, Stored } from "./objects";
import { type Person, type Who, amountOf, loadProfile, nameOfPerson, personId } from "./people";
import { stepClockMs } from "./ranges";
import { type Quoted, exceeds, quotedIn } from "./refusal_text";
import { type Query, withQuery } from "./router";
import { may } from "./session";
import { type Lookup, type Team, type Workspace, lookupIn } from "./tenants";

/** A key got 402, or one person with it, and none of their requests has been served since. */
interface Streak {
  caller: Caller;
  receipt: Receipt; // the newest refusal
}

export interface Refusal extends Streak, Limit, Quoted {
  key: Key;
  budget?: Budget; // if it has a row with amounts that the admin may see
  balance?: Nusd; // if that refuses, and the admin may see it
  owner?: Stored; // whose settings have the limit, unless that is a person's, an endpoint's or a balance
  person?: Person; // whose own budget refuses, while the key serves others
}

/** The filter for the receipts of a key, or of one person with that key. */
type Caller = Record<"key", string> & Partial<Record<"user", string>>;

/** Each caller takes a request, so only the keys and the people with the most refusals are followed up. */
const CALLERS_MAX = 100;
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

const newestOf = async (query: Query, signal: AbortSignal) =>
  (await rowsOf<Receipt>("/admin/receipts", { ...query, limit: 1 }, signal))[0];

/** The minute of the first refusal since they were last served. It may read all receipts, so ask only for what is shown. */
export async function firstRefusalMs({ caller, receipt }: Streak, signal: AbortSignal) {
  const since = (await newestOf({ ...caller, status: "2xx" }, signal))?.timestamp;
  const lastMs = Date.parse(receipt.timestamp);
  const first = async (step: string, until?: string) =>
    Math.min(
      lastMs,
      ...(await refusedBy(step, { ...caller, since, until }, signal)).map(({ name }) => stepClockMs(name)),
    );
  const isRecent = since && lastMs - Date.parse(since) < DAY_MS;
  return first("minute", isRecent ? undefined : iso((await first("day")) + DAY_MS));
}

/** The caller's newest refusal, unless they have been served since. Mostly their newest receipt tells. */
async function lastRefusal(caller: Caller, since: string, signal: AbortSignal) {
  const newest = await newestOf({ ...caller, since }, signal);
  if (!newest) return undefined;
  if (newest.status === 402) return newest;
  const refusal = await newestOf({ ...caller, since, status: 402 }, signal);
  // A budget for some models goes on refusing a person while they use the others.
  if (refusal?.error?.scope === "user" && quotedIn(refusal.error.message ?? "").match) return refusal;
  if (newest.status < 300) return undefined;
  const served = refusal && (await newestOf({ ...caller, since: refusal.timestamp, status: "2xx" }, signal));
  return served ? undefined : refusal;
}

async function loadStreaks(query: Query, signal: AbortSignal): Promise<Streak[]> {
  const since = iso(Date.now() - DAY_MS);
  const mostRefused = async (then?: string) =>
    (await refusedBy("key", { ...query, then, since }, signal))
      .sort((a, b) => b.requests - a.requests)
      .flatMap((row): Caller[] => (row.name && (!then || row.then) ? [{ key: row.name, user: row.then ?? "" }] : []))
      .slice(0, CALLERS_MAX);
  const [ofKeys, ofPeople] = await Promise.all([mostRefused(), mostRefused("user")]);
  const byKey = new Map(ofKeys.map((caller) => [caller.key, lastRefusal(caller, since, signal)]));
  async function follow(caller: Caller) {
    const ofKey = await byKey.get(caller.key);
    const receipt = !caller.user || ofKey?.user === caller.user ? ofKey : await lastRefusal(caller, since, signal);
    const scope = receipt?.error?.scope;
    // A run's bound and a person's budget leave the key's other callers alone, and a provider's own 402 has no scope.
    return scope && scope !== "run" && (scope === "user") === !!caller.user ? [{ caller, receipt }] : [];
  }
  return (await Promise.all([...ofKeys, ...ofPeople].map(follow))).flat();
}

/** What the refusals of one load share. */
interface Known {
  keys: Key[];
  budgets: Budget[];
  tenants: Lookup;
  person: (who: Who) => Promise<Person>;
  balance: (workspace: string) => Promise<Nusd | undefined>;
}

function once<Input, Result>(idOf: (input: Input) => string, load: (input: Input) => Result) {
  const results = new Map<string, Result>();
  return (input: Input) => {
    const result = results.get(idOf(input)) ?? load(input);
    results.set(idOf(input), result);
    return result;
  };
}

async function loadKnown(streaks: Streak[], signal: AbortSignal): Promise<Known> {
  const ids = streaks.map(({ caller }) => caller.key);
  // Each question about people reads a month of receipts. One finds all whose budget is nearly spent.
  const asksPeople = streaks.some(({ caller }) => caller.user);
  const [keys, budgets, teams, workspaces, people] = await Promise.all([
    byIds<Key>("/admin/keys?status=active&ids=", ids, signal),
    byIds<Budget>("/admin/budgets?keys=", ids, signal),
    allOf<Team>("/admin/teams?limit=1000", signal),
    allOf<Workspace>("/admin/workspaces?limit=1000", signal),
    asksPeople ? rowsOf<Person>("/admin/people", { order: "used" }, signal) : [],
  ]);
  const tenants = lookupIn(teams, workspaces);
  const idOf = ({ workspace, id, team }: Who) => `${team ?? ""} ${personId(workspace, id)}`;
  const person = async (who: Who) =>
    people.find((each) => idOf(each) === idOf(who)) ?? loadProfile(who, tenants, signal);
  const balance = async (workspace: string) =>
    may("GET /admin/workspaces/{id}/balance")
      ? (await ask<{ balance_usd: Nusd }>("GET", `/admin/workspaces/${workspace}/balance`, { signal })).balance_usd
      : undefined;
  return { keys, budgets, tenants, person: once(idOf, person), balance: once(String, balance) };
}

async function explain(streak: Streak, known: Known): Promise<Refusal | []> {
  const { caller, receipt } = streak;
  const key = known.keys.find(({ id }) => id === caller.key);
  if (!key) return []; // Receipts outlast a key that has left the file, or the admin's bounds.
  const { team, endpoint, user = "" } = receipt;
  const [scope, window] = [receipt.error?.scope ?? "", receipt.error?.kind ?? ""];
  const quoted = quotedIn(receipt.error?.message ?? "");
  const ids = { key: key.id, team, workspace: key.workspace, endpoint, tag: quoted.tag, user };
  const limit = { scope, id: ids[scope as keyof typeof ids] ?? "", match: quoted.match, window };
  const workspace = known.tenants.workspace(key.workspace);
  const person = scope === "user" ? await known.person({ workspace: key.workspace, id: user, team }) : undefined;
  const rows = person?.windows.filter(isCounted) ?? known.budgets;
  return {
    ...streak,
    ...quoted,
    ...limit,
    key,
    person,
    balance: scope === "balance" ? await known.balance(key.workspace) : undefined,
    budget: rows.find((each) => budgetId(each) === budgetId({ ...limit, workspace: key.workspace })),
    owner: { key, team: known.tenants.team(team), workspace, tag: workspace }[scope],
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
  if ((scope === "team" && key.team !== receipt.team) || person?.status === "disabled") return false;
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
  const known = await loadKnown(streaks, signal);
  return (await Promise.all(streaks.map((streak) => explain(streak, known)))).flat().filter(stands);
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
  return { ...refusals, all, rows: all.filter(({ person }) => !person), people: [...people.values()] };
}

export type Refusals = ReturnType<typeof useRefusals>;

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
