// When a key was last used. That takes a query for each key, so a row asks only once it is in sight.
import { useEffect, useRef, useState } from "preact/hooks";
import { revision } from "../lib/api";
import { NONE } from "../lib/format";
import { useList } from "../lib/hooks";
import type { Receipt } from "../lib/objects";
import { withQuery } from "../lib/router";
import { shortTime } from "../lib/zone";
import { ReceiptLink } from "./values";

/** A refresh makes it false again for what is out of sight. */
function useSeen() {
  const ref = useRef<HTMLDivElement>(null);
  const [seenAt, setSeenAt] = useState<number>();
  const now = revision.value;
  useEffect(() => {
    const observer = new IntersectionObserver((all) => all.some((each) => each.isIntersecting) && setSeenAt(now));
    if (ref.current) observer.observe(ref.current);
    return () => observer.disconnect();
  }, [now]);
  return { ref, seen: seenAt === now };
}

export function LastUse({ id }: { id: string }) {
  const { ref, seen } = useSeen();
  const { rows, data, error, loading } = useList<Receipt>(
    seen ? withQuery("/admin/receipts", { key: id, limit: 1 }) : null,
    1,
  );
  const [receipt] = rows;
  return (
    <div ref={ref} aria-busy={loading} title={error?.message}>
      {receipt ? (
        <ReceiptLink id={receipt.request_id}>
          <time dateTime={receipt.timestamp}>{shortTime(receipt.timestamp)}</time>
        </ReceiptLink>
      ) : data ? (
        NONE
      ) : (
        "…"
      )}
    </div>
  );
}
