// Since when a key is refused, and when it was last used. That takes a query, so a row asks only once it is in sight.
import { useEffect, useRef, useState } from "preact/hooks";
import { revision } from "../lib/api";
import { NONE } from "../lib/format";
import { useList } from "../lib/hooks";
import type { Receipt } from "../lib/objects";
import type { Refusal } from "../lib/refusals";
import { withQuery } from "../lib/router";
import { shortTime } from "../lib/zone";
import { ReceiptLink } from "./values";

/** `seen` is undefined until the browser has told. A refresh makes it false again for what is out of sight. */
function useSeen<T extends Element>() {
  const ref = useRef<T>(null);
  const [told, setTold] = useState<{ at: number; seen: boolean }>();
  const at = revision.value;
  useEffect(() => {
    const observer = new IntersectionObserver((all) => {
      const seen = all.some((each) => each.isIntersecting);
      if (seen) observer.disconnect();
      setTold({ at, seen });
    });
    if (ref.current) observer.observe(ref.current);
    return () => observer.disconnect();
  }, [at]);
  return { ref, seen: told?.at === at ? told.seen : undefined };
}

export const RefusedSince = ({ of }: { of: Refusal }) => (
  <>{`${of.person ? "Refused" : "Refusing"} since ${shortTime(of.first_at)}`}</>
);

export function LastUse({ id }: { id: string }) {
  const { ref, seen } = useSeen<HTMLDivElement>();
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
