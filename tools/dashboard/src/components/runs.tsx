// What the lists of runs share, for admins and for holders.
import { compact } from "../lib/format";
import type { Nusd } from "../lib/money";
import type { Spend } from "../lib/objects";
import { zoned, zonedMinute } from "../lib/zone";
import { cachedColumn } from "./prompt_cache";
import { type Column, moneyColumn, numberColumn, textColumn } from "./table";

export interface Run extends Spend {
  name: string;
  then: string | null; // its key
  /** Its first call in the range, unless that has just expired. A holder gets no user. */
  first: { timestamp: string; agent: string | null; user?: string | null; user_name?: string | null } | null;
}

export interface RunList {
  data: Run[];
  has_more: boolean;
}

const lost = (run: Run): Nusd | null => run.prompt_cache_miss_usd || null;

/** `whose` stand after the start. */
export const runColumns = (rows: Run[], urlOf: (run: Run) => string, whose: (Column<Run> | false)[] = []) => [
  {
    ...textColumn<Run>("Run", ({ name }) => name),
    cell: (run: Run) => (
      <a class="run-name" href={urlOf(run)}>
        {run.name}
      </a>
    ),
  },
  {
    ...textColumn<Run>(zoned("Started"), ({ first }) => first?.timestamp),
    cell: ({ first }: Run) => first && <time dateTime={first.timestamp}>{zonedMinute(first.timestamp)}</time>,
  },
  ...whose,
  textColumn<Run>("Agent", ({ first }) => first?.agent),
  numberColumn<Run>("Calls", (run) => run.requests),
  numberColumn<Run>("Tokens in", (run) => run.prompt_tokens, compact),
  cachedColumn<Run>(),
  rows.some(lost) && moneyColumn("Lost to misses", lost),
  moneyColumn<Run>("Spend", (run) => run.spend_usd),
];
