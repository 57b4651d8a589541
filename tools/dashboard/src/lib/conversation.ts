// Reads a stored request and its response as one list of messages, whichever API the client spoke.
// A client may have sent anything, so whatever has an unknown shape is kept as JSON.
import { type JsonObject, getPath, isObject, parseJson, printJson } from "./json";

export interface StoredContent {
  request: unknown;
  response: unknown; // of a stream, its text
  tool_calls?: unknown; // of a stream
  request_truncated: boolean;
  response_truncated: boolean;
  provider_message: string | null;
}

export interface Part {
  kind: "text" | "reasoning" | "call" | "result" | "other";
  text: string;
  name?: string; // of a tool, or what an other part is
  callId?: string;
  failed?: boolean;
}

export interface Message {
  role: "system" | "user" | "assistant" | "tool";
  parts: Part[];
}

const list = (value: unknown): unknown[] => (value == null ? [] : Array.isArray(value) ? value : [value]);
const text = (value: unknown) => (typeof value === "string" ? value : value == null ? "" : printJson(value, 2));

/** Inline images and files would fill the screen with base64. */
const withoutData = (value: unknown) => text(value).replace(/[\w+/=-]{400,}/g, (data) => `${data.slice(0, 16)}…`);
const other = (name: string, value: unknown): Part => ({ kind: "other", name, text: withoutData(value) });

const flatText = (value: unknown) =>
  isObject(value)
    ? withoutData(value)
    : readParts(value)
        .map((part) => part.text)
        .join("\n");

/** Arguments come as an object, or as JSON in a string. Each is shown on its own, so that code keeps its lines. */
function argumentsText(value: unknown): string {
  let members = value;
  try {
    if (typeof value === "string") members = parseJson(value);
  } catch {
    // A custom tool takes any text, and a stream may have been cut.
  }
  if (!isObject(members)) return text(value);
  return Object.entries(members)
    .map(([name, member]) => `${name}:${text(member).includes("\n") ? "\n" : " "}${text(member)}`)
    .join("\n");
}

const call = (tool: unknown, callId: unknown): Part => ({
  kind: "call",
  name: text(getPath(tool, "name") ?? getPath(tool, "type")),
  callId: text(callId),
  text: argumentsText(["arguments", "input", "args", "action"].map((name) => getPath(tool, name)).find(Boolean)),
});

const result = (output: unknown, callId: unknown): Part => ({
  kind: "result",
  callId: text(callId),
  text: flatText(output),
});

/** By the `type` of a block, or else by the member that Gemini's part has. The first match counts. */
const READERS: [RegExp, (part: JsonObject) => Part][] = [
  [
    /^((in|out)put_|summary_|reasoning_)?text$/,
    (p) => ({ kind: p.thought ? "reasoning" : "text", text: text(p.text) }),
  ],
  [/^refusal$/, (p) => ({ kind: "text", text: text(p.refusal) })],
  [/^thinking$/, (p) => ({ kind: "reasoning", text: text(p.thinking) })],
  [/^reasoning$/, (p) => ({ kind: "reasoning", text: flatText([...list(p.summary), ...list(p.content)]) })],
  [/tool_use$|_call$/, (p) => call(p, p.call_id ?? p.id)],
  [/tool_result$/, (p) => ({ ...result(p.content, p.tool_use_id), failed: p.is_error === true })],
  [/_call_output$/, (p) => result(p.output, p.call_id)],
  [/^function_?call$/i, (p) => call(p.functionCall ?? p.function_call, null)],
  [
    /^function_?response$/i,
    (p) => {
      const answer = p.functionResponse ?? p.function_response;
      return { ...result(getPath(answer, "response"), null), name: text(getPath(answer, "name")) };
    },
  ],
];

function readPart(part: unknown): Part {
  if (!isObject(part)) return { kind: "text", text: text(part) };
  const kinds = typeof part.type === "string" ? [part.type] : Object.keys(part);
  // Gemini's function_call is a member, where that of Responses is a type.
  const readers = typeof part.type === "string" ? READERS : READERS.toReversed();
  const reader = readers.find(([pattern]) => kinds.some((kind) => pattern.test(kind)));
  return reader ? reader[1](part) : other(kinds[0] ?? "part", part);
}

function readParts(content: unknown): Part[] {
  return list(content).map(readPart);
}

const ROLES: Record<string, Message["role"]> = {
  system: "system",
  developer: "system",
  assistant: "assistant",
  model: "assistant",
  tool: "tool",
  function: "tool",
};

function partsOf(message: JsonObject, role: Message["role"]): Part[] {
  if (role === "tool" && !message.parts) return [result(message.content, message.tool_call_id)];
  const toolCall = (each: unknown) =>
    call(getPath(each, "function") ?? getPath(each, "custom") ?? each, getPath(each, "id"));
  return [
    { kind: "reasoning", text: text(message.reasoning_content) },
    ...readParts(message.content ?? message.parts ?? message.refusal),
    ...list(message.tool_calls ?? message.function_call).map(toolCall),
  ];
}

/** An item of Responses may be a part that stands alone. */
function readMessage(item: unknown, usual: Message["role"]): Message {
  if (!isObject(item) || (item.type && item.type !== "message")) {
    const part = readPart(item);
    return { role: ["call", "reasoning"].includes(part.kind) ? "assistant" : usual, parts: [part] };
  }
  const role = Object.hasOwn(ROLES, text(item.role)) ? (ROLES[text(item.role)] ?? usual) : usual;
  return { role, parts: partsOf(item, role) };
}

function readRequest(request: unknown): Message[] {
  if (!isObject(request)) return request ? [{ role: "user", parts: [other("request", request)] }] : [];
  const instruction = request.systemInstruction ?? request.system_instruction;
  const system = request.system ?? request.instructions ?? getPath(instruction, "parts") ?? instruction;
  const items = request.messages ?? request.contents ?? request.input ?? request.prompt ?? request.query;
  return [{ role: "system", parts: readParts(system) }, ...list(items).map((item) => readMessage(item, "user"))];
}

function responseItems({ response, response_truncated, tool_calls }: StoredContent): unknown[] {
  if (!isObject(response)) {
    const isCutJson = response_truncated && text(response).startsWith("{");
    return [{ content: isCutJson ? { type: "response", beginning: response } : response, tool_calls }];
  }
  const first = list(response.choices ?? response.candidates)[0];
  if (isObject(first)) return [first.message ?? first.content ?? first.text];
  if (response.type === "message") return [response];
  return Array.isArray(response.output) ? response.output : [{ ...response, type: "response" }];
}

/** Drops empty parts, gives each result its tool's name and the role tool, and joins neighbours of one role. */
function tidy(messages: Message[]): Message[] {
  const names = new Map<string | undefined, string | undefined>();
  const joined: Message[] = [];
  for (const message of messages)
    for (const part of message.parts) {
      if (!part.text && ["text", "reasoning"].includes(part.kind)) continue;
      if (part.kind === "call" && part.callId) names.set(part.callId, part.name);
      const role = part.kind === "result" && message.role !== "assistant" ? "tool" : message.role;
      if (joined.at(-1)?.role !== role) joined.push({ role, parts: [] });
      joined.at(-1)?.parts.push({ ...part, name: part.name ?? names.get(part.callId) });
    }
  return joined;
}

export const readConversation = (content: StoredContent) => ({
  request: tidy(readRequest(content.request)),
  response: tidy(responseItems(content).map((item) => readMessage(item, "assistant"))),
});
