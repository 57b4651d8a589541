// Calling a model from the dashboard: the key that pays, and what came back.
import { ask, change } from "../lib/api";
import type { Answer } from "../lib/chat";
import { HOUR_MS, count, duration, iso } from "../lib/format";
import type { List } from "../lib/hooks";
import { withQuery } from "../lib/router";
import { clientKey, clientOrigin, may, me } from "../lib/session";
import { zonedMinute } from "../lib/zone";
import { Action } from "./actions";
import { Input } from "./form";
import { Facts, Failure, Notice } from "./layout";
import { Code, Money, ReceiptLink } from "./values";

export const canCall = () => me.value?.client_listener.same_origin ?? false;

export function requireClientKey() {
  if (!clientKey.value) throw new Error("Give a virtual key first.");
}

/** Where a new key belongs. A bound admin's has to be in one of their teams or workspaces. */
async function homeOfKey(workspace?: string) {
  const { teams, workspaces } = me.value?.bounds ?? {};
  if (!teams) return { workspace: workspace ?? workspaces?.[0] ?? "default" };
  const { data } = await ask<List<{ id: string; workspace: string }>>("GET", withQuery("/admin/teams", { workspace }));
  return { workspace: data[0]?.workspace, team: data[0]?.id };
}

export function ClientKey({ workspace }: { workspace?: string }) {
  if (!canCall())
    return (
      <Notice>
        Models are served at {clientOrigin()}, which a page on admin.address may not call. You get a curl command
        instead.
      </Notice>
    );

  async function create() {
    const [name, expires_at] = [`playground ${zonedMinute(Date.now())}`, iso(Date.now() + HOUR_MS)];
    const key = { name, ...(await homeOfKey(workspace)), expires_at };
    clientKey.value = (
      await change<{ secret: string }>("Created a key for one hour", "POST", "/admin/keys", key)
    ).secret;
  }

  return (
    <div class="inline-form">
      <Input
        field={{ label: "Virtual key", kind: "secret", placeholder: "The key that pays for these calls" }}
        text={clientKey.value}
        onText={(text) => (clientKey.value = text.trim())}
      />
      {may("POST /admin/keys") && <Action label="Create one for an hour" run={create} />}
    </div>
  );
}

export function AnswerView({ answer }: { answer: Answer }) {
  const { summary } = answer;
  return (
    <div class="stack" aria-busy={!answer.done}>
      {(answer.text || !answer.done) && <p class="answer">{answer.text || "…"}</p>}
      {answer.toolCalls.map((call) => (
        <Code text={`${call.function.name}(${call.function.arguments})`} />
      ))}
      <Failure error={answer.error} />
      {summary && (
        <Facts
          of={{
            "Served by": answer.model,
            "From the cache": !["miss", "bypass"].includes(answer.cache ?? "miss") && `Yes, ${answer.cache}`,
            Cost: <Money of={summary.cost_usd} />,
            Tokens:
              summary.usage &&
              `${count(summary.usage.prompt_tokens)} in, ${count(summary.usage.completion_tokens)} out`,
            "First token in the browser": answer.firstTokenMs && duration(answer.firstTokenMs),
            Latency: duration(summary.latency_ms),
            Receipt: <ReceiptLink id={summary.request_id}>Open</ReceiptLink>,
          }}
        />
      )}
    </div>
  );
}
