// Single values: amounts, states, times, code.
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { NONE, bytes, count, dateTime, duration, sentence, words } from "../lib/format";
import { leaves, printJson } from "../lib/json";
import { type Nusd, exactUsd, shortUsd } from "../lib/money";
import { pageUrl } from "../lib/router";
import { zonedDateTime } from "../lib/zone";
import { Facts, type Tone } from "./layout";

export function Money({ of }: { of: Nusd | null | undefined }) {
  if (of == null) return <>{NONE}</>;
  return (
    <span class="money" title={exactUsd(of)}>
      {shortUsd(of)}
    </span>
  );
}

export const Time = ({ of }: { of: string }) => (
  <time dateTime={of} title={`${dateTime(of)} UTC`}>
    {zonedDateTime(of)}
  </time>
);

export const Badge = ({ tone = "plain", children }: { tone?: Tone; children: ComponentChildren }) => (
  <span class={`badge ${tone}`}>{children}</span>
);

const TONES: [Tone, RegExp][] = [
  ["good", /^(2\d\d|active|alive|applied|chosen|closed|delivered|hit|in_use|ready|semantic|shared|up)$/],
  ["warn", /^(4\d\d|cooling|degraded|disabled|expired|frozen|half_open|limited|moving|over_budget|paused|suspect)$/],
  [
    "bad",
    /^(5\d\d|breaker_open|dead|down|failed|failing|no_credential|no_majority|open|rejected|revoked|unreachable)$/,
  ],
];

/** An HTTP status, a verdict or the state of an object. */
export function State({ of }: { of: string | number }) {
  const name = String(of);
  return <Badge tone={TONES.find(([, names]) => names.test(name))?.[0]}>{words(name)}</Badge>;
}

export const Named = ({ name, detail }: { name: ComponentChildren; detail: ComponentChildren }) => (
  <div class="named">
    <b>{name}</b>
    <small>{detail}</small>
  </div>
);

export const ReceiptLink = ({ id, children }: { id: string; children?: ComponentChildren }) => (
  <a href={pageUrl("receipts", { id })}>{children ?? id}</a>
);

/** Draws what a figure beside it says. Shares run from 0 to 1. It is SVG because the CSP allows no inline widths. */
export function Bar({ from = 0, share, tone = "good" }: { from?: number; share: number; tone?: Tone }) {
  const length = (part: number) => `${100 * Math.min(Math.max(part || 0, 0), 1)}%`;
  return (
    <svg class={`bar ${tone}`} aria-hidden="true">
      <rect x={length(from)} width={length(share)} height="100%" rx="3" />
    </svg>
  );
}

export function Code({ text }: { text: string }) {
  const ref = useRef<HTMLPreElement>(null);
  const [said, setSaid] = useState("Copy");

  async function copy() {
    try {
      await navigator.clipboard.writeText(text);
      setSaid("Copied");
    } catch {
      // A page that came over plain HTTP has no clipboard.
      if (ref.current) getSelection()?.selectAllChildren(ref.current);
      setSaid("Press Ctrl+C");
    }
  }

  return (
    <div class="code">
      <pre ref={ref} tabIndex={0}>
        {text}
      </pre>
      <button type="button" aria-live="polite" onClick={() => void copy()} onBlur={() => setSaid("Copy")}>
        {said}
      </button>
    </div>
  );
}

/** A value whose unit is in its name. */
export function Figure({ name, value }: { name: string; value: unknown }) {
  if (typeof value === "bigint") return <Money of={value} />;
  if (typeof value === "boolean") return <>{value ? "yes" : "no"}</>;
  if (typeof value !== "number") return <>{typeof value === "string" ? value : printJson(value)}</>;
  if (name.endsWith("_ms")) return <>{duration(value)}</>;
  return <>{name.endsWith("_bytes") ? bytes(value) : count(value)}</>;
}

export const figureLabel = (name: string) => sentence(name.replace(/_(usd|ms|bytes)$/, "").replaceAll(".", " "));

export const Figures = ({ of }: { of: object }) => (
  <Facts
    of={Object.fromEntries(
      leaves(of).map(([name, value]) => [figureLabel(name), <Figure name={name} value={value} />]),
    )}
  />
);
