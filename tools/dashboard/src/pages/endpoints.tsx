import { useState } from "preact/hooks";
import { Delete, Opener } from "../components/actions";
import { AnswerView, ClientKey, canCall, requireClientKey } from "../components/answer";
import { Form } from "../components/form";
import { Card, Loaded, Page } from "../components/layout";
import { Create, Declared, boundsColumn } from "../components/objects";
import { Table, actionsColumn, textColumn } from "../components/table";
import { Code } from "../components/values";
import { useChat } from "../lib/chat";
import { asCurl } from "../lib/curl";
import type { Field } from "../lib/fields";
import { useList } from "../lib/hooks";
import { type JsonObject, withPath } from "../lib/json";
import { useWorkspaceField } from "../lib/objects";
import { pageUrl } from "../lib/router";
import { may } from "../lib/session";
import { type Endpoint, type Project, Wizard } from "./endpoint_wizard";

/** An input with the members that the templates name. */
function exampleInput({ system_prompt, user_template }: Endpoint): unknown {
  const names = [...`${system_prompt} ${user_template}`.matchAll(/\{\{\s*input\.([^\s}]+)/g)];
  return names.length ? names.reduce((input, [, path = ""]) => withPath(input, path, ""), {}) : "Say hello.";
}

function TryOut({ project, endpoint }: { project: Project; endpoint: Endpoint }) {
  const { answer, call } = useChat();
  const [command, setCommand] = useState("");
  const path = `/api/${project.id}/${endpoint.slug}`;
  const fields: Field[] = [
    { path: "input", label: "Input", kind: "json", required: true, hint: "A JSON string or object" },
  ];
  if (endpoint.streaming_enabled && !endpoint.output_schema)
    fields.push({ path: "stream", label: "Stream", kind: "flag" });
  if (answer?.session) fields.push({ path: "resume", label: "Continue this session", kind: "flag" });

  async function send({ resume, ...body }: JsonObject) {
    const session = resume ? answer?.session : null;
    setCommand(asCurl(path, body, { headers: session ? [`X-Session-ID: ${session}`] : [] }));
    if (!canCall()) return;
    requireClientKey();
    await call(path, body, session ? { "x-session-id": session } : {});
  }

  return (
    <>
      <ClientKey workspace={project.workspace} />
      <Form
        trial
        fields={fields}
        object={{ input: exampleInput(endpoint) }}
        submit={canCall() ? "Send" : "Show as curl"}
        onSubmit={send}
      />
      {answer && <AnswerView answer={answer} />}
      {command && <Code text={command} />}
    </>
  );
}

function ProjectCard({ project }: { project: Project }) {
  const editable = !project.declared && may("PUT /admin/projects/{id}");
  const path = `/admin/projects/${project.id}`;
  const name = ({ slug }: Endpoint) => `${project.id}/${slug}`;
  const actions = (endpoint: Endpoint) => (
    <>
      <Opener label="Try" title={`Try ${name(endpoint)}`} sheet>
        {() => <TryOut project={project} endpoint={endpoint} />}
      </Opener>
      <Opener label={editable ? "Edit" : "View"} title={name(endpoint)} sheet>
        {(close) => <Wizard project={project} endpoint={endpoint} readOnly={!editable} onDone={close} />}
      </Opener>
      {editable && <Delete name={name(endpoint)} path={`${path}/endpoints/${endpoint.slug}`} seen={endpoint} />}
    </>
  );
  return (
    <Card
      title={project.id}
      about={`For keys of the workspace ${project.workspace}`}
      actions={
        editable ? (
          <>
            <Opener label="New endpoint" sheet>
              {(close) => <Wizard project={project} onDone={close} />}
            </Opener>
            <Delete name={`${project.id} with its endpoints`} path={path} seen={project} />
          </>
        ) : (
          project.declared && <Declared />
        )
      }
    >
      <Table<Endpoint>
        label={`Endpoints of ${project.id}`}
        rows={project.endpoints}
        rowKey={name}
        empty="This project has no endpoint yet."
        columns={[
          {
            title: "Path",
            cell: (endpoint) => <a href={pageUrl("receipts", { endpoint: name(endpoint) })}>/api/{name(endpoint)}</a>,
          },
          textColumn("Model", (endpoint) => endpoint.model),
          boundsColumn,
          actionsColumn(actions),
        ]}
      />
    </Card>
  );
}

export function Endpoints() {
  const list = useList<Project>("/admin/projects?kind=endpoints");
  const fields = [{ path: "id", label: "Name", required: true }, useWorkspaceField()];
  return (
    <Page
      title="Endpoints"
      about="Stored prompts with their model, limits and budget, which clients call by name."
      actions={<Create kind="project" fields={fields} />}
    >
      <Loaded from={list}>
        {({ data }) =>
          data.length ? (
            data.map((project) => <ProjectCard key={project.id} project={project} />)
          ) : (
            <p class="card empty">
              An endpoint keeps a prompt and its model here, so that you can change them without deploying the
              application. A project groups the endpoints of one application. Begin with New project.
            </p>
          )
        }
      </Loaded>
      {list.more && <button onClick={list.more}>Load more</button>}
    </Page>
  );
}
