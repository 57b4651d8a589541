// What the page of MCP servers adds to a project's list: each server's state, tools and calls, and a client's settings.
import { useState } from "preact/hooks";
import { Opener } from "../components/actions";
import { Input } from "../components/form";
import { Failure, Unanswered } from "../components/layout";
import { AllowNetwork, isPrivateAddress } from "../components/private_networks";
import { BREAKDOWN, type Breakdown, type Row } from "../components/spend";
import { type Column, Table, moneyColumn, numberColumn, textColumn } from "../components/table";
import { Badge, Code, Named, State } from "../components/values";
import { DAY_MS, NONE, count, counted, iso, sum } from "../lib/format";
import { useGet } from "../lib/hooks";
import { type Project, type Server, type ServerState, type Tool, causeOf } from "../lib/projects";
import { pageUrl, withQuery } from "../lib/router";
import { clientOrigin, may } from "../lib/session";
import { MCP_SNIPPETS } from "../lib/snippets";

const STATE_PAUSE_MS = 5000;
const DESCRIPTION_CHARACTERS = 300;

/** The project's calls of the last 24 hours, with a row for each name and class of status. */
function useCalls(project: Project, by: "provider" | "endpoint") {
  const [since] = useState(() => iso(Date.now() - DAY_MS));
  const query = { project: project.id, by, then: "status_class", since };
  const calls = useGet<Breakdown>(may(`GET ${BREAKDOWN}`) ? withQuery(BREAKDOWN, query) : null);
  const rowsOf = (name: string) => calls.data?.data.filter((row) => row.name === `${project.id}/${name}`);
  const total = (name: string, counts: (row: Row) => boolean) => {
    const rows = rowsOf(name);
    return rows && sum(rows.filter(counts), (row) => row.requests);
  };
  const link = ({ name }: { name: string }) => {
    const all = total(name, () => true);
    return all ? <a href={pageUrl("receipts", { [by]: `${project.id}/${name}`, since })}>{count(all)}</a> : count(all);
  };
  const columns: Column<{ name: string }>[] = [
    { ...numberColumn("Calls in 24 h", ({ name }) => total(name, () => true)), cell: link },
    numberColumn("Failed", ({ name }) => total(name, (row) => row.then !== "2xx")),
    moneyColumn("Spend", ({ name }) => rowsOf(name)?.reduce((all, row) => all + row.spend_usd, 0n)),
  ];
  const notice = (
    <>
      <Failure error={calls.error} />
      <Unanswered of={calls.data} />
    </>
  );
  return { columns, notice, loading: calls.loading };
}

function Tools({ project, tools }: { project: Project; tools: Tool[] }) {
  const calls = useCalls(project, "endpoint");
  const about = ({ description }: Tool) =>
    typeof description === "string" ? description.slice(0, DESCRIPTION_CHARACTERS) : null;
  return (
    <div class="stack" aria-busy={calls.loading}>
      {calls.notice}
      <Table<Tool>
        label="Tools"
        rows={tools}
        columns={[
          {
            ...textColumn("Tool", (tool) => tool.name),
            cell: (tool) => <Named name={tool.name} detail={about(tool)} />,
          },
          ...calls.columns,
        ]}
      />
    </div>
  );
}

function Health({ server, known }: { server: Server; known?: ServerState }) {
  if (!known) return <>{NONE}</>;
  if (known.state === "unknown") return <Badge>not asked yet</Badge>;
  return (
    <>
      <Named name={<State of={known.state} />} detail={causeOf(known) ?? known.warning ?? known.revision} />
      {isPrivateAddress(known.error) && <AllowNetwork url={server.url} />}
    </>
  );
}

export function useServerColumns(project: Project) {
  const states = useGet<{ servers: ServerState[] }>(`/admin/projects/${project.id}/servers`, STATE_PAUSE_MS);
  const calls = useCalls(project, "provider");
  const stateOf = ({ name }: Server) => states.data?.servers.find((each) => each.name === name);

  function toolsCell(server: Server) {
    const { tools = [], state, tool_count } = stateOf(server) ?? {};
    const none = state === "up" && tool_count === null ? "Each caller's own" : NONE;
    const globs = server.tools.map((glob) => server.prefix + glob).join(", ");
    const opener = (
      <Opener label={counted(tools.length, "tool")} title={`Tools of ${project.id}/${server.name}`} sheet>
        {() => <Tools project={project} tools={tools} />}
      </Opener>
    );
    return <Named name={tools.length ? opener : none} detail={globs} />;
  }

  const columns: Column<Server>[] = [
    { title: "Server", cell: ({ name, url }) => <Named name={name} detail={url} /> },
    { title: "State", cell: (server) => <Health server={server} known={stateOf(server)} /> },
    { title: "Tools", cell: toolsCell },
    ...calls.columns,
  ];
  const notice = (
    <div class="stack" aria-busy={states.loading || calls.loading}>
      <Failure error={states.error} />
      {calls.notice}
    </div>
  );
  return { columns, notice };
}

export function ClientSettings({ project }: { project: Project }) {
  const clients = Object.keys(MCP_SNIPPETS);
  const [client, setClient] = useState(clients[0] ?? "");
  const snippet = MCP_SNIPPETS[client]?.(project.id, `${clientOrigin()}/mcp/${project.id}`);
  return (
    <div class="stack">
      <p>Set TOLLGATE_KEY to a key of the workspace {project.workspace}.</p>
      <Input field={{ label: "Client", kind: "select", choices: clients }} text={client} onText={setClient} />
      <p class="muted">{snippet?.where}</p>
      <Code text={snippet?.text ?? ""} />
    </div>
  );
}
