// Which receipts an analysis has read.
import { count } from "../lib/format";
import { zoneWords } from "../lib/zone";
import { Notice } from "./layout";
import { Time } from "./values";

export interface Coverage {
  node: string;
  whole: boolean;
  since: string;
  until: string;
  receipts: number;
}

export function CoverageNote({ of }: { of: Coverage }) {
  return (
    <Notice tone={of.whole ? "plain" : "warn"}>
      From {count(of.receipts)} receipts between <Time of={of.since} /> and <Time of={of.until} /> {zoneWords()}.
      {!of.whole && ` They are those of the node ${of.node} alone.`}
    </Notice>
  );
}
