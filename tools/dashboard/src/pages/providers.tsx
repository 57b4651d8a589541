import { Action, FormOpener, Opener } from "../components/actions";
import { ProviderWords } from "../components/cause";
import { OneNode } from "../components/cluster";
import { Locked } from "../components/editor";
import { Search, searchFinds } from "../components/filters";
import { Card, Failure, Loaded, Page } from "../components/layout";
import { Create, editColumn } from "../components/objects";
import { type Column, ListTable, Table, actionsColumn, numberColumn, textColumn } from "../components/table";
import { Badge, Named, State } from "../components/values";
import { change } from "../lib/api";
import { type ProviderEntry, useConfig } from "../lib/config";
import type { Field } from "../lib/fields";
import { count, counted, duration, percent } from "../lib/format";
import { type List, useGet, useList } from "../lib/hooks";
import { nameOf, withNames } from "../lib/names";
import { type Deployment, type Model, type Stored, useWorkspaceField } from "../lib/objects";
import { credentialOf, failureText, healthOf, providerOf } from "../lib/outages";
import { param } from "../lib/router";
import { may, me } from "../lib/session";
import { shortTime, zoneWords } from "../lib/zone";
import type { Served } from "./model_forms";
import { AddProvider, ProviderActions, credentialName } from "./provider_forms";
import { ExposedModels, PauseProvider, TestProvider, runTest, useExposedModels } from "./provider_health";

interface Connection extends Stored {
  workspace: string;
  provider: string;
  disabled: boolean;
}

/** A connection's deployments have its id in place of a credential's name. */
const titleOf = ({ deployment }: Deployment) => withNames(deployment);

const detailOf = ({ models, token }: Deployment) =>
  token?.error ? `Its credential cannot be renewed: ${token.error}` : models.join(", ");

function stateOf(deployment: Deployment) {
  const { state, rejected, breaker, disabled } = deployment;
  if (disabled) return deployment.provider_disabled ? "paused" : state;
  if (rejected) return "rejected";
  if (state === "in_use" && deployment.trouble === "failing") return "failing";
  return breaker === "half_open" ? breaker : state;
}

/** The columns on failures, for a row that stands for one deployment or for several. */
function healthColumns<T>(deploymentsOf: (row: T) => Deployment[]): Column<T>[] {
  const health = (row: T) => healthOf(deploymentsOf(row));
  function lastError(row: T) {
    const { lastError, failingSince } = health(row);
    if (!lastError) return null;
    const when = failingSince ? `Failing since ${shortTime(failingSince)}` : `At ${shortTime(lastError.at)}`;
    return (
      <Named
        name={failureText(lastError)}
        detail={
          <>
            {when}
            <ProviderWords of={lastError} />
          </>
        }
      />
    );
  }
  function recent(row: T) {
    const { failed, attempts, elsewhere } = health(row);
    const detail = (
      <>
        {attempts > 0 && <div>{`${count(failed)} of ${counted(attempts, "attempt")}`}</div>}
        {elsewhere > 0 && <div>{count(elsewhere)} served elsewhere</div>}
      </>
    );
    return <Named name={percent(failed / attempts)} detail={detail} />;
  }
  return [
    { title: "Last error", cell: lastError, sortBy: (row) => health(row).lastError?.at ?? "" },
    {
      title: "Failed in 5 min",
      right: true,
      cell: recent,
      sortBy: (row) => health(row).failed / health(row).attempts || 0,
    },
  ];
}

const COLUMNS: Column<Deployment>[] = [
  {
    title: "Deployment",
    cell: (each) => <Named name={titleOf(each)} detail={detailOf(each)} />,
    sortBy: (each) => each.deployment,
  },
  { title: "State", cell: (each) => <State of={stateOf(each)} />, sortBy: (each) => each.state },
  ...healthColumns((each: Deployment) => [each]),
  numberColumn("In flight", (each) => each.in_flight),
  numberColumn("Trips", (each) => each.breaker_openings),
  numberColumn("Latency", (each) => each.ewma_ms.unary, duration),
  numberColumn("First token", (each) => each.ewma_ms.first_token, duration),
];

function controls({ deployment, disabled, provider_disabled }: Deployment) {
  const post = (verb: string, done: string) => () =>
    change(`${done} ${deployment}`, "POST", `/admin/deployments/${verb}`, { deployment });
  if (provider_disabled) return null;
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

function Connections({ providers }: { providers: string[] }) {
  const list = useList<Connection>("/admin/connections");
  const name: Field = { path: "name", label: "Name", required: true };
  const key: Field = { path: "api_key", label: "API key", kind: "secret" };
  const fields: Field[] = [
    name,
    useWorkspaceField(),
    { path: "provider", label: "Provider", kind: "select", choices: providers, placeholder: "Choose", required: true },
    key,
  ];
  if (me.value?.single_tenant && !list.rows.length && !list.error) return null;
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
            (each) => <Action label="Test" run={() => runTest(each.provider, `/admin/connections/${each.id}/test`)} />,
          ),
        ]}
      />
    </Card>
  );
}

function Deployments({ rows }: { rows: Deployment[] }) {
  return (
    <Table<Deployment>
      label="Deployments"
      rows={rows}
      rowKey={(each) => each.deployment}
      empty="No deployment matches."
      columns={[...COLUMNS, may("POST /admin/deployments/disable") && actionsColumn(controls)]}
    />
  );
}

interface Provider {
  name: string;
  entry?: ProviderEntry; // only for the role that may read the configuration
  served?: Served; // only for the roles that may see its address
  deployments: Deployment[];
}

const sum = ({ deployments }: Provider, of: (each: Deployment) => number) =>
  deployments.reduce((total, each) => total + of(each), 0);

/** The common state of deployments, or else "degraded". */
function stateOfAll(deployments: Deployment[]) {
  const [first = "unused", ...others] = new Set(deployments.map(stateOf));
  return others.length ? "degraded" : first;
}

function Credentials({ entry, deployments }: Provider) {
  const names = new Set([...(entry?.credentials ?? []).map(credentialName), ...deployments.map(credentialOf)]);
  const badge = (name: string) => {
    const uses = deployments.filter((each) => credentialOf(each) === name);
    if (!uses.length) return <Badge>{name}: unused</Badge>;
    if (uses.every((each) => each.rejected)) return <Badge tone="bad">{nameOf(name)}: rejected</Badge>;
    return <Badge>{nameOf(name)}</Badge>;
  };
  return <div class="badges">{[...names].map(badge)}</div>;
}

function ModelsOf({ name, deployments }: Provider) {
  const number = new Set(deployments.flatMap((each) => each.models)).size;
  return (
    <Opener label={counted(number, "model")} title={`Deployments of ${name}`} sheet>
      {() => <Deployments rows={deployments} />}
    </Opener>
  );
}

const PROVIDER_COLUMNS: Column<Provider>[] = [
  {
    title: "Provider",
    cell: ({ name, entry, served }) => (
      <Named name={name} detail={[served?.kind ?? entry?.kind, served?.base_url].filter(Boolean).join(" · ")} />
    ),
    sortBy: ({ name }) => name,
  },
  {
    title: "State",
    cell: ({ entry, deployments }) => (
      <State of={entry?.optional && !deployments.length ? "off" : stateOfAll(deployments)} />
    ),
  },
  { title: "Credentials", cell: (provider) => <Credentials {...provider} /> },
  ...healthColumns(({ deployments }: Provider) => deployments),
  numberColumn("In flight", (provider) => sum(provider, (each) => each.in_flight)),
];

/** A wildcard also serves the catalog's models that its provider does not list. They show once they are used or sought. */
const isShown = (each: Deployment) => each.listed_or_used || (each.disabled && !each.provider_disabled) || param("q");

/** A bound admin sees no deployments, which are the whole gateway's. */
function OwnConnections() {
  const providers = new Set(useList<Model>("/admin/models").rows.flatMap((model) => model.providers));
  return (
    <Page title="Providers" about="The APIs that serve your models.">
      <Connections providers={[...providers]} />
    </Page>
  );
}

export const Providers = () => (may("GET /admin/deployments") ? <AllProviders /> : <OwnConnections />);

function AllProviders() {
  const deployments = useGet<List<Deployment>>("/admin/deployments", 5000);
  const config = useConfig();
  const served = useGet<List<Served>>(may("GET /admin/providers") ? "/admin/providers" : null);
  const all = deployments.data?.data ?? [];
  const rows = all.filter(isShown);
  const { models, exposed, loading, error } = useExposedModels(all);
  const names = [...new Set([...config.providers.map(({ name }) => name), ...rows.map(providerOf)])];
  const providers = names.map((name) => ({
    name,
    entry: config.providers.find((each) => each.name === name),
    served: served.data?.data.find((each) => each.name === name),
    deployments: rows.filter((each) => providerOf(each) === name),
  }));
  const finds = (each: Deployment) => searchFinds(each.deployment, titleOf(each), each.models);
  // A pause or a rejected credential takes many deployments out, and their provider's row shows it.
  const singled = rows.filter((each) =>
    param("q") ? finds(each) : each.state !== "in_use" && !each.rejected && !each.provider_disabled,
  );
  const actions = (provider: Provider) => (
    <>
      <ModelsOf {...provider} />
      {may("POST /admin/models/test") && provider.served && <TestProvider of={provider.served} models={models} />}
      {may("POST /admin/deployments/disable") && (
        <PauseProvider
          name={provider.name}
          deployments={all.filter((each) => providerOf(each) === provider.name)}
          exposed={exposed}
        />
      )}
      {config.editable && provider.entry && (
        <ProviderActions config={config} provider={provider.entry} models={models} />
      )}
    </>
  );
  return (
    <Page
      title="Providers"
      about="The APIs that serve your models."
      actions={config.editable && <AddProvider config={config} />}
    >
      <OneNode what="Providers, figures and breakers are those of" />
      <Locked config={config} />
      <Failure error={error ?? served.error} />
      <Loaded from={{ ...deployments, loading: deployments.loading || served.loading || loading }}>
        {() => (
          <>
            {models.length > 0 && <ExposedModels rows={exposed} />}
            <Card title="All providers" about={`Times are in ${zoneWords()}.`} actions={<Search />}>
              <Table<Provider>
                label="Providers"
                rows={providers.filter((each) => searchFinds(each.name) || each.deployments.some(finds))}
                rowKey={({ name }) => name}
                empty={names.length ? "No provider matches." : "There is no provider yet."}
                columns={[...PROVIDER_COLUMNS, actionsColumn(actions)]}
              />
            </Card>
            {singled.length > 0 && (
              <Card
                title={param("q") ? "Matching deployments" : "Deployments out of use"}
                about="A deployment is a provider, a credential and a model. Each has its own breaker."
              >
                <Deployments rows={singled} />
              </Card>
            )}
          </>
        )}
      </Loaded>
      <Connections providers={names} />
    </Page>
  );
}
