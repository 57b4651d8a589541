import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Search, searchFinds } from "../components/filters";
import { Card, Loaded, Page, type Tone } from "../components/layout";
import { Badge, State } from "../components/values";
import { useGet } from "../lib/hooks";
import { getPath, isObject, printJson } from "../lib/json";

interface Described {
  $ref?: string;
  description?: string;
}

interface Schema extends Described {
  type?: string | string[];
  enum?: unknown[];
  const?: unknown;
  default?: unknown;
  properties?: Record<string, Schema>;
  required?: string[];
  items?: Schema;
  allOf?: Schema[];
  anyOf?: Schema[];
  oneOf?: Schema[];
}

interface Parameter extends Described {
  name: string;
  in?: string;
  required?: boolean;
  schema?: Schema;
}

interface Message extends Described {
  content?: Record<string, { schema?: Schema }>;
  headers?: Record<string, Parameter>;
}

interface Operation extends Described {
  summary?: string;
  tags?: string[];
  parameters?: Parameter[];
  requestBody?: Message;
  responses: Record<string, Message>;
}

interface Api {
  paths: Record<string, Record<string, Operation>>;
}

const METHODS: Record<string, Tone> = { get: "plain", post: "good", put: "warn", patch: "warn", delete: "bad" };

function resolve<T extends Described>(api: Api, node: T): T {
  const { $ref, ...own } = node;
  const target = $ref && getPath(api, $ref.slice("#/".length).replaceAll("/", "."));
  return isObject(target) ? { ...resolve(api, target as T), ...own } : node;
}

function typeName(schema: Schema): string {
  const variants = schema.oneOf ?? schema.anyOf;
  if (schema.$ref) return schema.$ref.replace(/.*\//, "");
  if (variants) return variants.map(typeName).join(" | ");
  if (schema.items) return `array of ${typeName(schema.items)}`;
  if (schema.const !== undefined) return printJson(schema.const);
  return [schema.type ?? (schema.allOf ? "object" : "any")].flat().join(" | ");
}

/** The members of an object, of an array's items, and of all variants. */
function members(api: Api, reference: Schema): Parameter[] {
  const { properties = {}, required, items, allOf = [], anyOf = [], oneOf = [] } = resolve(api, reference);
  return [
    ...[...allOf, ...anyOf, ...oneOf, ...(items ? [items] : [])].flatMap((part) => members(api, part)),
    ...Object.entries(properties).map(([name, schema]) => ({ name, schema, required: required?.includes(name) })),
  ];
}

/** Descriptions are Markdown. Code spans are drawn, and links become their text. */
function Prose({ text }: { text?: string }) {
  const pieces = text?.replace(/\[([^\]]+)\]\([^)]+\)/g, "$1").split("`");
  return pieces ? (
    <span class="muted description">{pieces.map((piece, index) => (index % 2 ? <code>{piece}</code> : piece))}</span>
  ) : null;
}

/** Draws its content only when open, as schemas are many and may be recursive. */
function Fold({ summary, children }: { summary: ComponentChildren; children: () => ComponentChildren }) {
  const [open, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{summary}</summary>
      {open && <div class="nested">{children()}</div>}
    </details>
  );
}

function Member({ api, of }: { api: Api; of: Parameter }) {
  const { name, schema = {}, required, description, in: place } = resolve(api, of);
  const resolved = resolve(api, schema);
  const inner = members(api, schema);
  const notes = [
    typeName(schema),
    place && `in the ${place}`,
    required && "required",
    resolved.default !== undefined && `default ${printJson(resolved.default)}`,
  ];
  const head = (
    <>
      <code>{name}</code> <small>{notes.filter(Boolean).join(", ")}</small>
      <Prose text={description ?? resolved.description} />
    </>
  );
  return (
    <div>
      {inner.length ? <Fold summary={head}>{() => inner.map((each) => <Member api={api} of={each} />)}</Fold> : head}

      {resolved.enum && <small>One of {resolved.enum.map(String).join(", ")}</small>}
    </div>
  );
}

function Body({ api, of }: { api: Api; of: Message }) {
  const { description, content = {}, headers = {} } = resolve(api, of);
  return (
    <>
      <Prose text={description} />
      {Object.entries(content).map(([type, { schema = {} }]) => (
        <>
          <small>
            {type}: {typeName(schema)}
          </small>
          {members(api, schema).map((each) => (
            <Member api={api} of={each} />
          ))}
        </>
      ))}
      {Object.entries(headers).map(([name, header]) => (
        <Member api={api} of={{ ...header, name, in: "header" }} />
      ))}
    </>
  );
}

function Details({ api, description, parameters, requestBody, responses }: Operation & { api: Api }) {
  return (
    <>
      <Prose text={description} />
      {Boolean(parameters?.length) && <h3>Parameters</h3>}
      {parameters?.map((each) => (
        <Member api={api} of={each} />
      ))}
      {requestBody && (
        <>
          <h3>Body</h3>
          <Body api={api} of={requestBody} />
        </>
      )}
      <h3>Responses</h3>
      {Object.entries(responses).map(([status, response]) => (
        <Fold summary={<State of={status} />}>{() => <Body api={api} of={response} />}</Fold>
      ))}
    </>
  );
}

function operations(api: Api) {
  const found = Object.entries(api.paths)
    .flatMap(([path, item]) => Object.entries(item).map(([method, operation]) => ({ path, method, ...operation })))
    .filter(({ method, path, summary, tags }) => method in METHODS && searchFinds(method, path, summary, tags));
  if (!found.length) return <p class="card empty">No route matches.</p>;
  return [...Map.groupBy(found, ({ tags }) => tags?.[0] ?? "Other")].map(([tag, group]) => (
    <Card key={tag} title={tag}>
      <div class="operations">
        {group.map(({ method, path, ...operation }) => (
          <Fold
            key={method + path}
            summary={
              <>
                <Badge tone={METHODS[method]}>{method.toUpperCase()}</Badge> <code>{path}</code>{" "}
                <small>{operation.summary}</small>
              </>
            }
          >
            {() => <Details api={api} {...operation} />}
          </Fold>
        ))}
      </div>
    </Card>
  ));
}

export function Reference() {
  const api = useGet<Api>("/openapi.json");
  return (
    <Page
      title="API reference"
      about={
        <>
          Every route of this gateway, drawn from <a href="/openapi.json">/openapi.json</a>.
        </>
      }
      actions={<Search />}
    >
      <Loaded from={api}>{operations}</Loaded>
    </Page>
  );
}
