// Secrets that the gateway shows only once. They belong to no page, so neither a failed refresh nor a reload takes them away.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { setupBlock, setupFiles } from "../lib/agents";
import { asCurl } from "../lib/curl";
import { useList } from "../lib/hooks";
import { type Model, chatModelIds } from "../lib/objects";
import { withQuery } from "../lib/router";
import { clientOrigin, me, stored } from "../lib/session";
import { Dialog, Failure } from "./layout";
import { Code } from "./values";

type NewSecret = { secret: string } & (
  | { kind: "key"; id: string; name: string }
  | { kind: "agents"; models: string[] }
  | { kind: "plain"; title: string; note: string }
);
type Of<Kind> = Extract<NewSecret, { kind: Kind }>;

export const SECRET_NOTE = "The gateway keeps only its hash, and cannot show it again.";

const waiting = stored<NewSecret[]>("new_secrets", (all) => (all.length ? all : undefined));

export const showSecret = (made: NewSecret) => void (waiting.value = [...(waiting.value ?? []), made]);
export const handOver = ({ id, name, secret }: Omit<Of<"key">, "kind">) =>
  showSecret({ kind: "key", id, name, secret });

const Shown = (props: { title: string; children: ComponentChildren }) => (
  <Dialog {...props} ignoresEscape onClose={() => (waiting.value = waiting.value?.slice(1))} />
);

/** All that the holder of a new secret needs. */
function HandOver({ id, name, secret }: Of<"key">) {
  const models = useList<Model>(me.value ? withQuery("/admin/models", { key: id }) : null);
  const [model] = chatModelIds(models.rows.toSorted((a, b) => (a.price?.output ?? 1e9) - (b.price?.output ?? 1e9)));
  const body = { model, messages: [{ role: "user", content: "Say hello." }] };
  const own = `${clientOrigin()}/ui/me`;
  return (
    <Shown title={`Hand over ${name}`}>
      <div class="hand-over" aria-busy={models.loading}>
        <h3>Secret</h3>
        <p class="muted">Copy it now. {SECRET_NOTE}</p>
        <Code text={secret} />
        <h3>Base URL</h3>
        <p class="muted">For OpenAI's SDKs. Anthropic's and Gemini's take it without /v1.</p>
        <Code text={`${clientOrigin()}/v1`} />
        <h3>A first call</h3>
        <Failure error={models.error} />
        {model ? (
          <Code text={asCurl("/v1/chat/completions", body, { key: secret })} />
        ) : (
          models.data && <p class="muted">This key may use none of the gateway's chat models.</p>
        )}
        <h3>The holder's page</h3>
        <p class="muted">
          With the secret,{" "}
          <a href={own} target="_blank">
            {own}
          </a>{" "}
          shows the key's budgets and requests, and settings for SDKs and coding agents.
        </p>
      </div>
    </Shown>
  );
}

function AgentSetup({ secret, models }: Of<"agents">) {
  const setup = [location.origin, secret, models] as const;
  const [asFiles, setAsFiles] = useState(false);
  return (
    <Shown title={asFiles ? "Add this to your agents' settings" : "Paste this into your terminal"}>
      <p>
        {asFiles ? (
          "Both files are in your home folder, which is %USERPROFILE% on Windows. If one exists, replace its settings " +
          "of the same names, and put Codex's lines at the top. They hold"
        ) : (
          <>
            Then start <code>claude</code>, <code>codex</code> or <code>opencode</code>. Your own settings stay as they
            are. The block is for bash and zsh, and holds
          </>
        )}{" "}
        your new key, which the gateway cannot show again.
      </p>
      <p>
        <button type="button" onClick={() => setAsFiles(!asFiles)}>
          {asFiles ? "Show the block for bash and zsh" : "Show files for editors and Windows"}
        </button>
      </p>
      {asFiles ? (
        Object.entries(setupFiles(...setup)).map(([path, text]) => (
          <>
            <h3>{path}</h3>
            <Code text={text} />
          </>
        ))
      ) : (
        <Code text={setupBlock(...setup)} />
      )}
    </Shown>
  );
}

export function NewSecrets() {
  const [first] = waiting.value ?? [];
  if (!first) return null;
  if (first.kind === "key") return <HandOver key={first.secret} {...first} />;
  if (first.kind === "agents") return <AgentSetup key={first.secret} {...first} />;
  return (
    <Shown key={first.secret} title={first.title}>
      <p>{first.note}</p>
      <Code text={first.secret} />
    </Shown>
  );
}
