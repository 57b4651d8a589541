// The configuration as text: its editor, and differences between two versions.
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Config } from "../lib/config";
import { useDraft } from "../lib/drafts";
import type { Field } from "../lib/fields";
import { useGet } from "../lib/hooks";
import { may } from "../lib/session";
import { Failure, Notice } from "./layout";

interface ConfigFile {
  path: string | null;
  text: string | null;
  fixed_text: string;
  version: string | null;
  writable: boolean;
  reason: string | null;
}

const TEXT: Field = { path: "text", label: "the configuration", kind: "prose" };

/** Configuration and What if share the draft, since they call this outside their Page. */
export function useConfigText() {
  const file = useGet<ConfigFile>(may("GET /admin/config") ? "/admin/config" : null);
  const draft = useDraft("configuration", file.data ? [TEXT] : [], file.data);
  const { text } = draft.edits;
  return {
    file,
    draft,
    isEdited: text !== undefined,
    text: text ?? file.data?.text ?? "",
    edit: (text: string) => draft.onEdits({ text }),
  };
}

/** Why the configuration cannot be changed here, for the role that otherwise could. */
export function Locked({ config: { file }, what = "Providers and models" }: { config: Config; what?: string }) {
  return (
    <div class="stack" aria-busy={file.loading}>
      <Failure error={file.error} />
      {file.data?.reason && (
        <Notice>
          {what} cannot be changed here. {file.data.reason}
        </Notice>
      )}
    </div>
  );
}

export function Editor({
  text,
  wrongLines = [],
  onText,
}: {
  text: string;
  wrongLines?: number[];
  onText: (text: string) => void;
}) {
  const numbers = useRef<HTMLDivElement>(null);
  useLayoutEffect(
    () => void numbers.current?.querySelector(".bad")?.scrollIntoView({ block: "nearest" }),
    [wrongLines.join()],
  );
  const lines = text.split("\n");
  return (
    <div class="editor">
      <div ref={numbers} aria-hidden="true">
        {lines.map((_, index) => (
          <div class={wrongLines.includes(index + 1) ? "bad" : undefined}>{index + 1}</div>
        ))}
      </div>
      <textarea
        aria-label="Configuration in YAML"
        wrap="off"
        rows={Math.max(lines.length + 1, 8)}
        spellcheck={false}
        value={text}
        onInput={(event) => onText(event.currentTarget.value)}
      />
    </div>
  );
}

const LINE_CLASSES: Record<string, string> = { "+": "good", "-": "bad", "@": "muted" };

export function Diff({ text }: { text: string }) {
  if (!text) return <p class="empty">The texts are equal.</p>;
  return (
    <pre class="diff" tabIndex={0}>
      {text
        .trimEnd()
        .split("\n")
        .map((line) => (
          <span class={LINE_CLASSES[line.charAt(0)]}>
            {line}
            {"\n"}
          </span>
        ))}
    </pre>
  );
}
