// What the gateway says of keys now: why it refuses all their calls, and which budget binds them.
import type { Counted, Limit } from "./budgets";
import { byIds, useLoaded } from "./hooks";
import type { Key } from "./objects";

export interface Standing {
  id: string;
  refused: string | null;
  budget: (Counted & Pick<Limit, "scope" | "window">) | null;
}

/** The causes that lie outside a key, whose own status is active then. */
export const HINDRANCES: Record<string, string | undefined> = {
  orphaned: "Its team or workspace is gone",
  user_disabled: "Its owner is disabled",
  budget: "A budget is spent",
};

export function useStandings(keys: Key[]) {
  const found = useLoaded(keys.map(({ id }) => id).join() || null, async (ids, signal) => {
    const rows = await byIds<Standing>("/admin/standing?keys=", ids.split(","), signal);
    return new Map(rows.map((row) => [row.id, row]));
  });
  return { ...found, of: ({ id }: Key) => found.data?.get(id) };
}
