// Trying an MCP server or an HTTP route: first as the gateway reaches it, then with a real call of a client key.
import { useEffect, useRef, useState } from "preact/hooks";
import { Action } from "../components/actions";
import { ClientKey, canCall, requireClientKey } from "../components/answer";
import { Form, Input } from "../components/form";
import { Card, Facts, Failure, Notice } from "../components/layout";
import { Table, numberColumn, textColumn } from "../components/table";
import { Badge, Code, Named, ReceiptLink, State } from "../components/values";
import { ApiError, ask } from "../lib/api";
import { asCurl } from "../lib/curl";
import type { Field } from "../lib/fields";
import { bytes, duration } from "../lib/format";
import { useTask } from "../lib/hooks";
import { type JsonObject, getPath, parseJson, printJson } from "../lib/json";
import {
  type HttpRoute,
  type Project,
  type ServerState,
  type Tool,
  causeOf,
  exampleArguments,
  toolCall,
} from "../lib/projects";
import { clientKey, may } from "../lib/session";

const SHOWN_BYTES = 65536;

interface Request {
  method: string;
  path: string;
  headers: Record<string, string>;
  body?: unknown;
}

interface Reply {
  status: number;
  requestId: string | null;
  text: string;
  cut: boolean;
}

/** A response may be a stream, or huge. It is shown as it comes, until it ends, is long enough, or its dialog closes. */
async function exchange({ method, path, headers, body }: Request, signal: AbortSignal, show: (reply: Reply) => void) {
  const hasBody = body != null;
  const response = await fetch(path, {
    method,
    signal,
    cache: "no-store",
    credentials: "omit",
    redirect: "manual",
    body: hasBody ? printJson(body) : null,
    headers: {
      ...(hasBody && { "Content-Type": "application/json" }),
      ...headers,
      Authorization: `Bearer ${clientKey.value}`,
    },
  });
  if (response.type === "opaqueredirect") throw new Error("The response is a redirect, which a page cannot read.");
  const reply = { status: response.status, requestId: response.headers.get("x-request-id"), text: "", cut: false };
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  show(reply);
  for (let piece = await reader?.read(); piece && !piece.done; piece = await reader?.read()) {
    reply.text += piece.value;
    reply.cut = reply.text.length > SHOWN_BYTES;
    show({ ...reply, text: reply.text.slice(0, SHOWN_BYTES) });
    if (reply.cut) await reader?.cancel();
  }
}

function tryJson(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}

function ReplyView({ reply }: { reply: Reply }) {
  const json = tryJson(reply.text);
  return (
    <>
      <Facts
        of={{
          Status: <State of={reply.status} />,
          Result: getPath(json, "result.isError") === true && <Badge tone="warn">the tool reports an error</Badge>,
          Receipt: reply.requestId && <ReceiptLink id={reply.requestId}>Open</ReceiptLink>,
        }}
      />
      {reply.cut && <Notice>Only the first {bytes(SHOWN_BYTES)} are shown.</Notice>}
      {reply.text && <Code text={json === undefined ? reply.text : printJson(json, 2)} />}
    </>
  );
}

interface CallProps {
  name?: string; // of what is called, so that each has its own draft
  project: Project;
  fields: Field[];
  object: object;
  request: (values: JsonObject) => Request;
}

function Call({ project, name, fields, object, request }: CallProps) {
  const [reply, setReply] = useState<Reply>();
  const [command, setCommand] = useState("");
  const closing = useRef(new AbortController());
  useEffect(() => () => closing.current.abort(), []);

  async function send(values: JsonObject) {
    const made = request(values);
    const headers = Object.entries(made.headers).map((header) => header.join(": "));
    setReply(undefined);
    setCommand(asCurl(made.path, made.body, { method: made.method, headers }));
    if (!canCall()) return;
    requireClientKey();
    await exchange(made, closing.current.signal, setReply);
  }

  return (
    <>
      <ClientKey workspace={project.workspace} />
      <Form
        trial
        name={name}
        fields={fields}
        object={object}
        submit={canCall() ? "Send" : "Show as curl"}
        onSubmit={send}
      />
      {reply && <ReplyView reply={reply} />}
      {command && <Code text={command} />}
    </>
  );
}

/** Runs the admin API's test when it is mounted, and on demand. */
function useTest<T>(project: Project, body: object) {
  const [result, setResult] = useState<T>();
  const task = useTask();
  const run = async () => setResult(await ask<T>("POST", `/admin/projects/${project.id}/test`, { body }));
  useEffect(() => task.run(run), []);
  return { result, task, again: <Action label="Test again" run={run} /> };
}

export const mayTest = () => may("POST /admin/projects/{id}/test");

const Outcome = ({ ok, children }: { ok: boolean; children: string }) => (
  <Badge tone={ok ? "good" : "bad"}>{children}</Badge>
);

// ---- MCP ----

function ToolCall({ project, tools }: { project: Project; tools: Tool[] }) {
  const [name, setName] = useState("");
  const tool = tools.find((each) => each.name === name) ?? tools[0];
  if (!tool) return <p class="empty">No server offers a tool.</p>;
  const choices = [...new Set(tools.map((each) => each.name))];
  const hint = typeof tool.description === "string" ? tool.description.slice(0, 500) : undefined;
  return (
    <>
      <Input field={{ label: "Tool", kind: "select", choices, hint, wide: true }} text={tool.name} onText={setName} />
      <Call
        key={tool.name}
        name={tool.name}
        project={project}
        fields={[{ path: "values", label: "Arguments", kind: "json" }]}
        object={{ values: exampleArguments(tool) }}
        request={({ values }) => ({ method: "POST", path: `/mcp/${project.id}`, ...toolCall(tool, values) })}
      />
    </>
  );
}

export function McpTrial({ project }: { project: Project }) {
  const { result, task, again } = useTest<{ servers: ServerState[] }>(project, {});
  return (
    <div class="stack" aria-busy={task.busy}>
      <Card title="Servers" about="Each was just asked for its lists." actions={again}>
        <Failure error={task.error} />
        <Table<ServerState>
          label="State of the servers"
          rows={result?.servers ?? []}
          empty={task.busy ? "Asking…" : "No server was asked."}
          columns={[
            { title: "Server", cell: (server) => <Named name={server.name} detail={causeOf(server)} /> },
            { title: "State", cell: ({ state }) => <State of={state} /> },
            textColumn("Revision", (server) => server.revision),
            numberColumn("Tools", (server) => server.tool_count),
            numberColumn("Prompts", (server) => server.prompt_count),
            numberColumn("Resources", (server) => server.resource_count),
          ]}
        />
      </Card>
      {result && <ToolCall project={project} tools={result.servers.flatMap((server) => server.tools)} />}
    </div>
  );
}

// ---- HTTP ----

interface UpstreamState {
  upstream: string;
  ok: boolean;
  status: number | null;
  latency_ms: number;
  error: string | null;
}

export function HttpTrial({ project, route }: { project: Project; route: HttpRoute }) {
  const { result, task, again } = useTest<{ method: string; path: string; upstreams: UpstreamState[] }>(project, {
    route: route.name,
  });
  const below = `/api/${project.id}`;
  const fields: Field[] = [
    { path: "method", label: "Method", kind: "select", choices: route.methods },
    { path: "path", label: "Path", required: true, hint: `Below ${below}, with its query` },
    { path: "body", label: "Body", kind: "json", placeholder: "None, or JSON" },
  ];

  function request({ method, path, body }: JsonObject): Request {
    const { pathname, search } = new URL(below + String(path), location.origin);
    if (!pathname.startsWith(`${below}/`)) throw new ApiError(`Path: expected one below ${below}/`, 0, "path");
    if (body != null && (method === "GET" || method === "HEAD"))
      throw new ApiError(`Body: expected none with ${method}`, 0, "body");
    return { method: String(method), path: pathname + search, headers: {}, body };
  }

  return (
    <div class="stack" aria-busy={task.busy}>
      <Card title="Upstreams" about={result && `Each was just sent ${result.method} ${result.path}.`} actions={again}>
        <Failure error={task.error} />
        <Table<UpstreamState>
          label="State of the upstreams"
          rows={result?.upstreams ?? []}
          empty={task.busy ? "Asking…" : "No upstream was asked."}
          columns={[
            { title: "Upstream", cell: ({ upstream, error }) => <Named name={upstream} detail={error} /> },
            { title: "Result", cell: ({ ok, status }) => <Outcome ok={ok}>{String(status ?? "failed")}</Outcome> },
            numberColumn("Took", (upstream) => upstream.latency_ms, duration),
          ]}
        />
      </Card>
      <Call
        project={project}
        fields={fields}
        object={{ method: route.methods[0], path: route.path.replace(/\*.*/, "") }}
        request={request}
      />
    </div>
  );
}
