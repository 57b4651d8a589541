// Which receipts an analysis has read.
import { count, dateTime } from "../lib/format";
import { Notice } from "./layout";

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
      From {count(of.receipts)} receipts between {dateTime(of.since)} and {dateTime(of.until)} UTC.
      {!of.whole && ` They are those of the node ${of.node} alone.`}
    </Notice>
  );
}
