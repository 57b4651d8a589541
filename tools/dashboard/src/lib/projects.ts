// MCP and HTTP projects, and the requests that try them.
import type { JsonObject } from "./json";
import { getPath, isObject } from "./json";
import type { Nusd } from "./money";
import type { Bounded, Stored } from "./objects";

export interface Upstream {
  name: string;
  headers: Record<string, string>;
  price: { per_call_usd: Nusd };
}

export interface Server extends Upstream {
  url: string;
  prefix: string;
  tools: string[];
}

export interface HttpRoute extends Upstream, Bounded {
  path: string;
  methods: string[];
  upstreams: string[];
}

export interface Project extends Stored {
  workspace: string;
  kind: "endpoints" | "mcp" | "http";
  servers: Server[];
  routes: HttpRoute[];
}

export interface Tool {
  name: string;
  description?: unknown;
  inputSchema?: unknown;
}

export interface ServerState {
  name: string;
  state: string;
  revision: string | null;
  error: string | null;
  warning: string | null;
  status: number | null;
  tools: Tool[];
  tool_count: number | null;
  prompt_count: number | null;
  resource_count: number | null;
}

export const causeOf = ({ error, status }: ServerState) => error && (status ? `${error} (status ${status})` : error);

export const METHODS = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];

const REVISION = "2026-07-28";

function properties(schema: unknown): [string, unknown][] {
  const all = getPath(schema, "properties");
  return isObject(all) ? Object.entries(all) : [];
}

const BLANKS: JsonObject = { number: 0, integer: 0, boolean: false, array: [], object: {} };

/** Arguments with a blank value for each member that the schema requires. */
export function exampleArguments({ inputSchema }: Tool): JsonObject {
  const required = getPath(inputSchema, "required");
  return Object.fromEntries(
    properties(inputSchema)
      .filter(([name]) => Array.isArray(required) && required.includes(name))
      .map(([name, schema]) => [
        name,
        Object.entries(BLANKS).find(([type]) => type === getPath(schema, "type"))?.[1] ?? "",
      ]),
  );
}

/** What a header cannot hold as it is goes in base64. */
function headerValue(text: string): string {
  if (/^[ -~]*$/.test(text) && text === text.trim() && !text.startsWith("=?base64?")) return text;
  return `=?base64?${btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(""))}?=`;
}

/** The arguments that the schema wants repeated in headers. */
function markedHeaders(schema: unknown, values: unknown): [string, string][] {
  return properties(schema).flatMap(([name, property]): [string, string][] => {
    const value = isObject(values) ? values[name] : null;
    const mark = getPath(property, "x-mcp-header");
    const isScalar = typeof value === "string" || typeof value === "number" || typeof value === "boolean";
    return typeof mark === "string" && isScalar
      ? [[`Mcp-Param-${mark}`, headerValue(String(value))]]
      : markedHeaders(property, value);
  });
}

export function toolCall(tool: Tool, values: unknown) {
  const _meta = {
    "io.modelcontextprotocol/protocolVersion": REVISION,
    "io.modelcontextprotocol/clientCapabilities": {},
  };
  return {
    headers: {
      Accept: "application/json",
      "MCP-Protocol-Version": REVISION,
      "Mcp-Method": "tools/call",
      "Mcp-Name": headerValue(tool.name),
      ...Object.fromEntries(markedHeaders(tool.inputSchema, values)),
    },
    body: { jsonrpc: "2.0", id: 1, method: "tools/call", params: { name: tool.name, arguments: values ?? {}, _meta } },
  };
}
