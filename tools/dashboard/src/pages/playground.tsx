import { useState } from "preact/hooks";
import { AnswerView, ClientKey, canCall, requireClientKey } from "../components/answer";
import { Fields, Form, Input, submitting } from "../components/form";
import { Card, Failure, Page } from "../components/layout";
import { Code } from "../components/values";
import { ask } from "../lib/api";
import { type Answer, useChat } from "../lib/chat";
import { asCurl } from "../lib/curl";
import { useDraft } from "../lib/drafts";
import { type Field, applyEdits } from "../lib/fields";
import { type List, useLoaded, usePaused } from "../lib/hooks";
import { type JsonObject, printJson } from "../lib/json";
import { useChatModels } from "../lib/objects";
import { clientKey } from "../lib/session";

const PATH = "/v1/chat/completions";
const DEFAULTS = { stream: true };
const PROMPT: Field = { path: "prompt", label: "Prompt", kind: "prose", required: true };
const OPTIONS: Field[] = [
  { path: "system", label: "System prompt", kind: "prose" },
  { path: "max_tokens", label: "Max tokens", kind: "number" },
  { path: "temperature", label: "Temperature", kind: "number" },
  { path: "stream", label: "Stream", kind: "flag" },
  { path: "tools", label: "Tools", kind: "json" },
];
const EXAMPLE_TOOL = {
  type: "function",
  function: {
    name: "get_weather",
    description: "Tells the weather in a city.",
    parameters: { type: "object", properties: { city: { type: "string" } }, required: ["city"] },
  },
};

interface Chat extends JsonObject {
  messages: object[];
}

function useSide(title: string, firstModel = "") {
  const [model = firstModel, setModel] = useState<string>();
  const [sent, setSent] = useState<Chat>();
  const { answer, call, stop } = useChat();

  function send(body: Chat) {
    setSent(body);
    if (canCall()) void call(PATH, body);
  }

  return { title, model, setModel, sent, send, answer, stop };
}

/** Asks for the result of each tool call, and gives the messages that continue the conversation. */
function ToolResults({
  answer: { text, toolCalls },
  onMessages,
}: {
  answer: Answer;
  onMessages: (messages: object[]) => void;
}) {
  const fields = toolCalls.map((call, index): Field => ({
    path: String(index),
    label: `Result of ${call.function.name}`,
    required: true,
    wide: true,
  }));
  const messages = (results: JsonObject) => [
    { role: "assistant", content: text || null, tool_calls: toolCalls },
    ...toolCalls.map(({ id }, index) => ({ role: "tool", tool_call_id: id, content: results[index] })),
  ];
  return <Form fields={fields} submit="Send results" onSubmit={(results) => onMessages(messages(results))} />;
}

function Side({
  title,
  model,
  setModel,
  sent,
  send,
  answer,
  stop,
  models,
}: ReturnType<typeof useSide> & { models: string[] }) {
  return (
    <Card title={title} actions={answer?.done === false && <button onClick={stop}>Stop</button>}>
      <Input
        field={{ label: "Model", kind: "select", choices: models, placeholder: "None" }}
        text={model}
        onText={setModel}
      />
      {!sent && <p class="empty">The answer and its cost will appear here.</p>}
      {answer && <AnswerView answer={answer} />}
      {sent && answer?.done && answer.toolCalls.length > 0 && (
        <ToolResults answer={answer} onMessages={(more) => send({ ...sent, messages: [...sent.messages, ...more] })} />
      )}
      {sent && (
        <details open={!canCall()}>
          <summary>As curl</summary>
          <Code text={asCurl(PATH, sent)} />
        </details>
      )}
    </Card>
  );
}

/** The models that the key may use. Without a key that may list them, these are all. */
function useUsableModels() {
  const all = useChatModels();
  const key = usePaused(clientKey.value);
  const own = useLoaded(canCall() && key ? key : null, (_, signal) =>
    ask<List<{ id: string }>>("GET", "/v1/models", { key, signal }),
  );
  const ids = own.data?.data.map(({ id }) => id);
  return {
    models: ids ? all.filter((id) => id === "auto" || ids.includes(id)) : all,
    loading: own.loading || key !== clientKey.value,
  };
}

export function Playground() {
  const { models, loading } = useUsableModels();
  const sides = [useSide("First", models[0]), useSide("Second", models[1])];
  const { edits, onEdits, task } = useDraft("playground", [PROMPT, ...OPTIONS], DEFAULTS);
  const form = { object: DEFAULTS, edits, error: task.error, onEdits };

  function run() {
    if (canCall()) requireClientKey();
    const { prompt, system, ...options } = applyEdits([PROMPT, ...OPTIONS], edits, DEFAULTS);
    const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== null));
    const messages = [...(system ? [{ role: "system", content: system }] : []), { role: "user", content: prompt }];
    for (const { model, send } of sides) if (model) send({ model, messages, ...given });
  }

  return (
    <Page title="Playground" about="One prompt, two models. These are real calls, with receipts.">
      <form class="card" aria-busy={loading} onSubmit={submitting(() => task.run(run))}>
        <ClientKey />
        <Fields fields={[PROMPT]} {...form} />
        <details>
          <summary>System prompt, tools and options</summary>
          <div class="stack">
            <Fields fields={OPTIONS} {...form} />
            <div>
              <button type="button" onClick={() => onEdits({ ...edits, tools: printJson([EXAMPLE_TOOL], 2) })}>
                Use an example tool
              </button>
            </div>
          </div>
        </details>
        <Failure error={task.error} />
        <div>
          <button class="primary">{canCall() ? "Run" : "Show as curl"}</button>
        </div>
      </form>
      <div class="columns">
        {sides.map((side) => (
          <Side {...side} models={models} />
        ))}
      </div>
    </Page>
  );
}
