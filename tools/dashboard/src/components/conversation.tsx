// A stored conversation as a chat. All of it is users' text, and is shown as text.
import { useMemo, useState } from "preact/hooks";
import { type Message, type Part, type StoredContent, readConversation } from "../lib/conversation";
import { counted, sentence } from "../lib/format";
import "../styles/conversation.css";
import { Notice } from "./layout";

const RECENT_MESSAGES = 6;
const UNFOLDED_CHARACTERS = 1200;
const PREVIEW_CHARACTERS = 200;

const TITLES: Record<Part["kind"], (part: Part) => string> = {
  text: () => "",
  reasoning: () => "Reasoning",
  call: ({ name }) => `Calls ${name}`,
  result: ({ name, failed }) => `${failed ? "Error" : "Result"} of ${name || "a tool"}`,
  other: ({ name = "" }) => sentence(name),
};

function PartView({ part, isResponse }: { part: Part; isResponse: boolean }) {
  const isShort = part.text.length <= UNFOLDED_CHARACTERS;
  if (part.kind === "text" && (isShort || isResponse)) return <p dir="auto">{part.text}</p>;
  return (
    <details class={part.failed ? "part failed" : "part"} open={isShort && ["call", "result"].includes(part.kind)}>
      <summary>
        <b>{TITLES[part.kind](part)}</b> <span>{part.text.slice(0, PREVIEW_CHARACTERS)}</span>
      </summary>
      <pre tabIndex={0}>{part.text}</pre>
    </details>
  );
}

const MessageView = ({ message: { role, parts }, isResponse = false }: { message: Message; isResponse?: boolean }) => (
  <li class={`message ${role}${isResponse ? " response" : ""}`}>
    <small>{isResponse ? "Response" : sentence(role)}</small>
    {parts.map((part) => (
      <PartView part={part} isResponse={isResponse} />
    ))}
  </li>
);

/** An agent repeats its whole history in each request, so the messages between the start and the last few are hidden. */
export function Conversation({ content }: { content: StoredContent }) {
  const { request, response } = useMemo(() => readConversation(content), [content]);
  const [whole, setWhole] = useState(false);
  const start = request.findIndex(({ role }) => role === "user") + 1;
  const hidden = whole ? 0 : Math.max(request.length - start - RECENT_MESSAGES, 0);
  const view = (from: number, to?: number) =>
    request.slice(from, to).map((message, at) => <MessageView key={from + at} message={message} />);
  return (
    <>
      {(content.request_truncated || content.response_truncated) && (
        <Notice tone="warn">The content was too long to be stored whole.</Notice>
      )}
      {!content.request && <p class="muted">The prompt is not stored.</p>}
      <ol class="conversation" aria-label="Messages">
        {view(0, start)}
        {hidden > 0 && (
          <li class="gap">
            <button type="button" onClick={() => setWhole(true)}>
              Show {counted(hidden, "earlier message")}
            </button>
          </li>
        )}
        {view(start + hidden)}
        {response.map((message) => (
          <MessageView message={message} isResponse />
        ))}
      </ol>
      {!response.length && !content.provider_message && <p class="muted">No response is stored.</p>}
    </>
  );
}
