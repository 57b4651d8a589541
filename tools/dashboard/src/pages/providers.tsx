import { Action, FormOpener } from "../components/actions";
import { OneNode } from "../components/cluster";
import { Search, searchFinds } from "../components/filters";
import { Card, Facts, Loaded, Page } from "../components/layout";
import { Create, editColumn } from "../components/objects";
import { type Column, ListTable, Table, actionsColumn, numberColumn, textColumn } from "../components/table";
import { Named, State } from "../components/values";
import { ask, change, toast } from "../lib/api";
import type { Field } from "../lib/fields";
import { count, duration, percent } from "../lib/format";
import { type List, useGet, useList } from "../lib/hooks";
import { type Deployment, type Stored, useWorkspaceField } from "../lib/objects";
import { may } from "../lib/session";

interface Connection extends Stored {
  workspace: string;
  provider: string;
  disabled: boolean;
}

const detailOf = ({ models, token }: Deployment) =>
  token?.error ? `Its credential cannot be renewed: ${token.error}` : models.join(", ");

const COLUMNS: Column<Deployment>[] = [
  {
    title: "Deployment",
    cell: (each) => <Named name={each.deployment} detail={detailOf(each)} />,
    sortBy: (each) => each.deployment,
  },
  {
    title: "State",
    cell: (each) => <State of={each.breaker === "half_open" && !each.disabled ? each.breaker : each.state} />,
    sortBy: (each) => each.state,
  },
  numberColumn("In flight", (each) => each.in_flight),
  numberColumn("Attempts", (each) => each.attempts),
  numberColumn("Failed", (each) => (each.attempts ? each.failures / each.attempts : null), percent),
  numberColumn("Trips", (each) => each.breaker_openings),
  numberColumn("Latency", (each) => each.ewma_ms.unary, duration),
  numberColumn("First token", (each) => each.ewma_ms.first_token, duration),
];

function controls({ deployment, disabled }: Deployment) {
  const post = (verb: string, done: string) => () =>
    change(`${done} ${deployment}`, "POST", `/admin/deployments/${verb}`, { deployment });
  if (disabled) return <Action label="Enable" run={post("enable", "Enabled")} />;
  return (
    <>
      <Action label="Reset" run={post("reset", "Reset")} />
      <FormOpener
        label="Disable"
        title={`Disable ${deployment}?`}
        submit="Disable"
        danger
        onSubmit={post("disable", "Disabled")}
      >
        It gets no new calls until it is enabled, also after a restart.
      </FormOpener>
    </>
  );
}

async function test({ id, provider }: Connection) {
  const result = await ask<{ ok: boolean; status: number | null; latency_ms: number; error: string | null }>(
    "POST",
    `/admin/connections/${id}/test`,
  );
  if (!result.ok) throw new Error(result.error ?? `${provider} answered ${result.status}.`);
  toast.value = `${provider} answered in ${duration(result.latency_ms)}`;
}

function Connections({ providers }: { providers: string[] }) {
  const list = useList<Connection>("/admin/connections");
  const name: Field = { path: "name", label: "Name", required: true };
  const key: Field = { path: "api_key", label: "Provider's key", kind: "secret" };
  const fields = [
    name,
    useWorkspaceField(),
    { path: "provider", label: "Provider", choices: providers, required: true },
    key,
  ];
  return (
    <Card
      title="Connections"
      about="A workspace's own provider keys, which its calls try first."
      actions={<Create kind="connection" fields={fields} />}
    >
      <ListTable<Connection>
        label="Connections"
        list={list}
        rowKey={({ id }) => id}
        empty="No workspace has brought a key."
        columns={[
          textColumn("Name", (each) => each.name),
          textColumn("Workspace", (each) => each.workspace),
          textColumn("Provider", (each) => each.provider),
          { title: "State", cell: (each) => <State of={each.disabled ? "disabled" : "active"} /> },
          editColumn<Connection>(
            "connection",
            [name, key, { path: "disabled", label: "Disabled", kind: "flag" }],
            (each) => <Action label="Test" run={() => test(each)} />,
          ),
        ]}
      />
    </Card>
  );
}

export function Providers() {
  const deployments = useGet<List<Deployment>>("/admin/deployments", 5000);
  const rows = deployments.data?.data ?? [];
  const providers = [...new Set(rows.map((each) => each.deployment.replace(/\/.*/, "")))];
  const inState = (state: string) => count(rows.filter((each) => each.state === state).length);
  return (
    <Page title="Providers" about="A deployment is a provider, a credential and a model. Each has its own breaker.">
      <OneNode what="Figures and breakers are those of" />
      <Loaded from={deployments}>
        {() => (
          <>
            <Facts
              tiles
              of={{
                Providers: count(providers.length),
                "Deployments in use": inState("in_use"),
                "Open breakers": inState("breaker_open"),
                Disabled: inState("disabled"),
              }}
            />
            <Card title="Deployments" about="Counts are since this node's start." actions={<Search />}>
              <Table<Deployment>
                label="Deployments"
                rows={rows.filter((each) => searchFinds(each.deployment, each.models))}
                rowKey={(each) => each.deployment}
                empty="No deployment matches."
                columns={[...COLUMNS, may("POST /admin/deployments/disable") && actionsColumn(controls)]}
              />
            </Card>
          </>
        )}
      </Loaded>
      <Connections providers={providers} />
    </Page>
  );
}
