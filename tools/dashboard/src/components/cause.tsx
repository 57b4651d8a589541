// Why a call failed, for a cell of a table.
import { sentence, words } from "../lib/format";

export interface CallError {
  code: string;
  kind: string | null;
  scope: string | null;
  message?: string;
}

export function Cause({ of: { code, kind, scope, message } }: { of: CallError }) {
  const detail = message || words([scope, kind].filter(Boolean).join(", "));
  return (
    <div class="named cause" title={detail}>
      <b>{sentence(code)}</b>
      <small>{detail}</small>
    </div>
  );
}
