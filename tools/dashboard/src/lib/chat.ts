// One chat completion with a client key, streamed or not, for the playground and for trying an endpoint.
import { useEffect, useRef, useState } from "preact/hooks";
import { send } from "./api";
import { type ServerEvent, readEvents } from "./events";
import { parseJson } from "./json";
import type { Nusd } from "./money";
import { clientKey } from "./session";

export interface ToolCall {
  id: string;
  type: "function";
  function: { name: string; arguments: string };
}

interface Usage {
  prompt_tokens: number;
  completion_tokens: number;
}

interface Summary {
  request_id: string;
  cost_usd: Nusd | null;
  latency_ms: number;
  usage?: Usage;
}

interface Delta {
  content?: string | null;
  refusal?: string | null;
  tool_calls?: { index?: number; id?: string; function?: Partial<ToolCall["function"]> }[];
}

interface Completion {
  choices?: { message?: Delta; delta?: Delta }[];
  usage?: Usage;
  error?: { message: string };
  "x-llm-gateway"?: Summary;
}

export interface Answer {
  text: string;
  toolCalls: ToolCall[];
  done: boolean;
  model?: string | null;
  session?: string | null;
  cache?: string | null;
  firstTokenMs?: number;
  summary?: Summary;
  error?: Error;
}

function addCompletion(answer: Answer, json: string) {
  const { choices, usage, error, "x-llm-gateway": summary } = parseJson(json) as Completion;
  if (error) throw new Error(error.message);
  if (summary) answer.summary = { usage, ...summary };
  const delta = choices?.[0]?.delta ?? choices?.[0]?.message;
  answer.text += delta?.content ?? delta?.refusal ?? "";
  delta?.tool_calls?.forEach((piece, position) => {
    const call = (answer.toolCalls[piece.index ?? position] ??= {
      id: "",
      type: "function",
      function: { name: "", arguments: "" },
    });
    call.id ||= piece.id ?? "";
    call.function.name ||= piece.function?.name ?? "";
    call.function.arguments += piece.function?.arguments ?? "";
  });
}

function addEvent(answer: Answer, { data, comment }: ServerEvent) {
  const summary = comment?.match(/^x-llm-gateway (.*)/m)?.[1];
  if (summary) answer.summary = parseJson(summary) as Summary;
  if (data && data !== "[DONE]") addCompletion(answer, data);
}

/** A call ends with stop(), with the next one, and when its component goes. */
export function useChat() {
  const [latest, setLatest] = useState<Answer>();
  const current = useRef<AbortController | null>(null);
  const stop = () => current.current?.abort();
  useEffect(() => stop, []);

  async function call(path: string, body: object, headers?: Record<string, string>) {
    stop();
    const { signal } = (current.current = new AbortController());
    const answer: Answer = { text: "", toolCalls: [], done: false };
    const show = () => current.current?.signal === signal && setLatest({ ...answer });
    const startMs = performance.now();
    show();
    try {
      const response = await send("POST", path, { body, headers, signal, key: clientKey.value });
      answer.model = response.headers.get("x-gateway-decision");
      answer.cache = response.headers.get("x-gateway-cache")?.toLowerCase();
      answer.session = response.headers.get("x-session-id");
      if (response.headers.get("content-type")?.startsWith("text/event-stream")) {
        for await (const events of readEvents(response)) {
          for (const event of events) addEvent(answer, event);
          if (answer.text || answer.toolCalls.length) answer.firstTokenMs ??= performance.now() - startMs;
          show();
        }
      } else {
        addCompletion(answer, await response.text());
      }
    } catch (error) {
      answer.error = signal.aborted ? new Error("Stopped.") : (error as Error);
    }
    answer.done = true;
    show();
  }

  return { answer: latest, call, stop };
}
