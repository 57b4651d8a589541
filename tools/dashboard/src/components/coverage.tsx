// Which receipts an analysis has read.
import { count } from "../lib/format";
import { useGet } from "../lib/hooks";
import { withQuery } from "../lib/router";
import { zoneWords } from "../lib/zone";
import { Notice } from "./layout";
import { BREAKDOWN } from "./spend";
import { Time } from "./values";

export interface Coverage {
  node: string;
  whole: boolean;
  since: string;
  until: string;
  receipts: number;
}

export function CoverageNote({ of }: { of: Coverage }) {
  const query = { by: "workspace", since: of.since, until: of.until };
  const all = useGet<{ total: { requests: number } }>(of.whole ? null : withQuery(BREAKDOWN, query)).data?.total
    .requests;
  return (
    <Notice tone={of.whole ? "plain" : "warn"}>
      From {count(of.receipts)} receipts between <Time of={of.since} /> and <Time of={of.until} /> {zoneWords()}.
      {!of.whole && ` They are those of the node ${of.node} alone.`}
      {!!all && ` That is ${Math.round((100 * of.receipts) / all)} % of the cluster's ${count(all)} requests.`}
    </Notice>
  );
}
