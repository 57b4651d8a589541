// The rows of /admin/budgets, and what follows from them.
import { runsOutMs } from "./forecast";
import { dateTime } from "./format";
import { useList } from "./hooks";
import type { Nusd } from "./money";

export interface Budget {
  scope: string;
  id: string;
  name: string | null;
  workspace: string;
  match: string | null;
  time_zone: string;
  window: string;
  limit_usd: Nusd;
  spent_usd: Nusd;
  reserved_usd: Nusd;
  unaccounted_usd: Nusd;
  starts_at: string;
  resets_at: string;
}

export const useBudgets = () => useList<Budget>("/admin/budgets", Infinity);

/** What a reset or a release names, and what tells rows apart. */
export const rowOf = ({ scope, id, workspace, match, window }: Budget) => ({ scope, id, workspace, match, window });
export const budgetId = (budget: Budget) => JSON.stringify(rowOf(budget));

export const gone = (budget: Budget) => budget.spent_usd + budget.unaccounted_usd;
export const left = (budget: Budget) => (gone(budget) < budget.limit_usd ? budget.limit_usd - gone(budget) : 0n);
export const share = (budget: Budget) => (budget.limit_usd ? Number(gone(budget)) / Number(budget.limit_usd) : 1);

export function outlook(budget: Budget) {
  if (!left(budget)) return { tone: "bad", text: "spent" } as const;
  const endMs = runsOutMs(share(budget), Date.parse(budget.starts_at), Date.now());
  if (endMs === null) return { tone: "plain", text: "too early to say" } as const;
  if (endMs >= Date.parse(budget.resets_at)) return { tone: "good", text: "lasts" } as const;
  return { tone: "warn", text: `runs out ${dateTime(endMs).slice(0, 16)} UTC` } as const;
}

export interface Spender {
  workspace: string;
  team?: string | null;
  key?: string;
  tags?: Record<string, string> | null;
}

/** The budgets that count each request of a key or a team, the narrowest first. */
export function covering(budgets: Budget[], { workspace, team, key, tags }: Spender): Budget[] {
  const tagIds = Object.entries(tags ?? {}).map((tag) => tag.join("="));
  return Object.entries({ key: [key], team: [team], tag: tagIds, workspace: [workspace] }).flatMap(([scope, ids]) =>
    budgets.filter((each) => each.scope === scope && each.workspace === workspace && ids.some((id) => id === each.id)),
  );
}
