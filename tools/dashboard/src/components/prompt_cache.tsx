// The providers' prompt caches: how much of a prompt they had, and why one was missed.
import { percent, sentence } from "../lib/format";
import { useGet } from "../lib/hooks";
import type { Nusd } from "../lib/money";
import { MISS_REASONS, type Spend } from "../lib/objects";
import { type Query, pageUrl, withQuery } from "../lib/router";
import type { Groups } from "./groups";
import { Card, Loaded } from "./layout";
import { BREAKDOWN, type Breakdown, ROWS_MAX, type Row } from "./spend";
import { Table, moneyColumn, numberColumn } from "./table";
import { Badge, Money, Named } from "./values";

const ROWS_SHOWN = 10;

export const missReason = (miss: string) => MISS_REASONS[miss] ?? sentence(miss);

export const Miss = ({ reason, extra }: { reason: string; extra: Nusd | null }) => (
  <Named name={<Badge tone="warn">{missReason(reason)}</Badge>} detail={[<Money of={extra} />, " more"]} />
);

type Tokens = Pick<Spend, "prompt_tokens" | "cached_tokens">;

/** The share of the prompts' tokens that providers read from their caches. */
export const cachedShare = (row: Tokens) => (row.prompt_tokens ? (row.cached_tokens ?? NaN) / row.prompt_tokens : null);
export const cachedColumn = <T extends Tokens>() => numberColumn<T>("Cached", cachedShare, percent);

export function Misses({ query, groups }: { query: Query; groups: Groups }) {
  const misses = useGet<Breakdown>(
    withQuery(BREAKDOWN, { ...query, by: "team", then: "prompt_cache_miss", limit: ROWS_MAX }),
  );
  const lost = (row: Row) => row.prompt_cache_miss_usd ?? 0n;
  const reason = ({ name, then }: Row) => (
    <a href={pageUrl("receipts", { ...query, ...(name && { team: name }), prompt_cache_miss: then })}>
      {missReason(then ?? "")}
    </a>
  );
  return (
    <Card
      title="Prompt cache misses"
      about="These turns paid in full for tokens that the provider should have had in its cache."
    >
      <Loaded from={misses}>
        {({ data }) => (
          <Table<Row>
            label="Prompt cache misses"
            rows={data.filter((row) => row.then).sort((a, b) => Number(lost(b) - lost(a)))}
            step={ROWS_SHOWN}
            empty="No turn has missed a prompt cache in this range."
            columns={[
              { title: "Team", cell: ({ name }) => groups.link("team", { team: name }) },
              { title: "Reason", cell: reason },
              numberColumn("Turns", (row) => row.requests),
              moneyColumn("Extra cost", lost),
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
