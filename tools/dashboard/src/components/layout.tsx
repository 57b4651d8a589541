// The frames that pages are made of.
import { type ComponentChildren, createContext } from "preact";
import { useContext, useId, useLayoutEffect, useRef } from "preact/hooks";
import { count } from "../lib/format";
import type { Resource } from "../lib/hooks";
import { getPath } from "../lib/json";

interface FrameProps {
  title: string;
  about?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function Page({ title, about, actions, children }: FrameProps) {
  useLayoutEffect(() => void (document.title = `${title} · tollgate`), [title]);
  return (
    <>
      <div class="heading">
        <div>
          <h1>{title}</h1>
          <p class="muted">{about}</p>
        </div>
        <div class="row">{actions}</div>
      </div>
      {children}
    </>
  );
}

export function Card({ title, about, actions, children }: FrameProps) {
  return (
    <section class="card" role="group" aria-label={title}>
      <div class="heading">
        <div>
          <h2>{title}</h2>
          {about && <p class="muted">{about}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

/** It is open while it is mounted. The browser keeps the focus inside, and gives it back afterwards. */
export function Dialog({ title, sheet, onClose, children }: FrameProps & { sheet?: boolean; onClose: () => void }) {
  const ref = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    dialog?.querySelector<HTMLElement>("input, select, textarea")?.focus();
    return () => dialog?.close();
  }, []);
  return (
    <dialog ref={ref} class={sheet ? "sheet" : undefined} aria-labelledby={id} onCancel={onClose}>
      <div class="heading">
        <h2 id={id}>{title}</h2>
        <button type="button" class="quiet" aria-label="Close" onClick={onClose}>
          ✕
        </button>
      </div>
      <div class="stack">{children}</div>
    </dialog>
  );
}

export type Tone = "good" | "warn" | "bad" | "plain";

export function Notice({ tone = "plain", children }: { tone?: Tone; children: ComponentChildren }) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      {children}
    </div>
  );
}

export const Failure = ({ error }: { error?: Error }) => (error ? <Notice tone="bad">{error.message}</Notice> : null);

const unansweredOf = (answer: unknown) => (getPath(answer, "unanswered") ?? []) as string[];
/** The nodes that an enclosing part of the page has named already. */
const Told = createContext<string[]>([]);

export function Unanswered({ of }: { of: unknown }) {
  const nodes = unansweredOf(of);
  const told = useContext(Told);
  return nodes.some((node) => !told.includes(node)) ? (
    <Notice tone="warn">This is incomplete. These nodes did not answer: {nodes.join(", ")}.</Notice>
  ) : null;
}

const expiredOf = (answer: unknown) => Number(getPath(answer, "expired_requests") ?? 0);
/** How many missing requests an enclosing part of the page has told of already. */
const ToldExpired = createContext(0);

export function Loaded<T>({ from, children }: { from: Resource<T>; children: (data: T) => ComponentChildren }) {
  const told = [...useContext(Told), ...unansweredOf(from.data)];
  const expired = expiredOf(from.data);
  const toldExpired = useContext(ToldExpired);
  return (
    <div class="stack" aria-busy={from.loading}>
      <Failure error={from.error} />
      <Unanswered of={from.data} />
      {expired > toldExpired && (
        <Notice tone="warn">
          This is incomplete. It lacks up to {count(expired)} requests whose receipts have expired.
        </Notice>
      )}
      <Told.Provider value={told}>
        <ToldExpired.Provider value={Math.max(expired, toldExpired)}>
          {from.data === undefined ? from.loading && <p class="empty">Loading…</p> : children(from.data)}
        </ToldExpired.Provider>
      </Told.Provider>
    </div>
  );
}

/** Labelled values, as large tiles or as a list. Those that are null or false are left out. */
export function Facts({ tiles, of }: { tiles?: boolean; of: Record<string, ComponentChildren> }) {
  const shown = Object.entries(of).filter(([, value]) => value || value === 0);
  return (
    <dl class={tiles ? "tiles" : "facts"}>
      {shown.map(([label, value]) => (
        <div key={label} class={typeof value === "string" && /\S{24}/.test(value) ? "long" : undefined}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
