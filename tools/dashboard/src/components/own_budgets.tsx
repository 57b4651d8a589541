// The budgets of a key's holder, and why one of them refuses the holder.
import { isCounted, lacks, share, toneOfShare } from "../lib/budgets";
import { percent, sentence } from "../lib/format";
import type { Nusd } from "../lib/money";
import { exceeds, quotedIn } from "../lib/refusal_text";
import { zoned } from "../lib/zone";
import type { CallError } from "./cause";
import { Card } from "./layout";
import { Banner } from "./refusal";
import { Table, moneyColumn } from "./table";
import { Badge, Bar, Money, Named, Time } from "./values";

/** It has no spend where others share the budget. */
interface Row {
  scope: string;
  scope_name: string;
  match: string | null;
  fallback: string | null;
  window: string;
  limit_usd: Nusd;
  starts_at: string;
  resets_at: string;
}

export interface Allowance {
  budgets: Row[];
  per_request_usd: Nusd | null;
}

interface Outcome {
  timestamp: string;
  error: CallError | null;
  cost_usd: Nusd;
}

interface Refused {
  timestamp: string;
  message: string;
  row?: Row;
}

/** The newest refusal for money, unless a paid call has followed it, or the request would fit now. */
export function refusalOf({ budgets, per_request_usd }: Allowance, calls: Outcome[]): Refused | undefined {
  const last = calls.find(({ error, cost_usd }) => cost_usd > 0n || (error?.message && error.scope !== "run"));
  const { message, scope, kind } = last?.error ?? {};
  if (!last || !message) return undefined;
  const { tag, match, needed = 0n, limit } = quotedIn(message);
  const row = budgets.find(
    (each) => each.scope === scope && each.window === kind && each.match === match && (!tag || each.scope_name === tag),
  );
  function stands(timestamp: string) {
    if (kind === "per_request") return per_request_usd !== null && per_request_usd < needed;
    if (!row) return scope === "balance";
    if (Date.parse(timestamp) < Date.parse(row.starts_at)) return false;
    return isCounted(row) ? lacks(row, needed) : !exceeds(row.limit_usd, limit);
  }
  return stands(last.timestamp) ? { timestamp: last.timestamp, message, row } : undefined;
}

export const WhyRefused = ({ of }: { of: Refused }) => (
  <Banner tone="bad" title={["Your last request was refused, at ", <Time of={of.timestamp} />]}>
    {of.message}
  </Banner>
);

export function OwnBudgets({ budgets, per_request_usd, refused }: Allowance & { refused?: Refused }) {
  function used(row: Row) {
    const refuses = row === refused?.row;
    if (!isCounted(row))
      return refuses ? <Badge tone="bad">Too little left</Badge> : <span class="muted">Shared with others</span>;
    // Room in one budget is of no use while another refuses.
    const tone = refused ? (refuses ? "bad" : "plain") : toneOfShare(share(row));
    return (
      <div class="share">
        <Bar share={share(row)} tone={tone} />
        {percent(share(row))}
      </div>
    );
  }
  const name = ({ scope, scope_name, window, match, fallback }: Row) => (
    <Named
      name={`${scope === "user" ? "Yours" : `${sentence(scope)} ${scope_name}`}, ${window}`}
      detail={match ? `Models ${match}${fallback ? `, now served by ${fallback}` : ""}` : "All models"}
    />
  );
  return (
    <Card
      title="Budgets"
      about={
        per_request_usd !== null && (
          <>
            One request may cost at most <Money of={per_request_usd} />.
          </>
        )
      }
    >
      <Table<Row>
        label="Budgets"
        rows={budgets}
        empty="No daily, weekly or monthly budget applies to you."
        columns={[
          { title: "Budget", cell: name },
          { title: "Used", cell: used },
          moneyColumn("Spent", (row) => (isCounted(row) ? row.spent_usd : null)),
          moneyColumn("Limit", (row) => row.limit_usd),
          { title: zoned("Resets"), right: true, cell: ({ resets_at }) => <Time of={resets_at} /> },
        ]}
      />
    </Card>
  );
}
