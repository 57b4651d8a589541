import { FormOpener } from "../components/actions";
import { Card, Facts, Loaded, Notice, Page } from "../components/layout";
import { type Column, Table, moneyColumn, numberColumn, textColumn } from "../components/table";
import { Badge, Code, Named, State, Time } from "../components/values";
import { change } from "../lib/api";
import { count, duration, words } from "../lib/format";
import { useGet } from "../lib/hooks";
import { printJson } from "../lib/json";
import type { Nusd } from "../lib/money";
import { may } from "../lib/session";

interface Member {
  node: string;
  region: string | null;
  state: string;
  version: string;
  lag: number;
  address?: string;
  draining?: boolean;
  stopped?: boolean;
  lost?: boolean;
  bridge?: boolean;
  rtt_ms?: number | null;
  clock_offset_ms?: number;
}

interface Rights {
  workspace: string;
  home: string | null;
  deputy: string | null;
  state: string;
  held_usd: Nusd;
  held_elsewhere_usd: Nusd;
  unaccounted_usd: Nusd;
}

interface Voter {
  node: string;
  id: string;
  reachable: boolean;
}

interface Problem {
  alarm: string;
  node: string | null;
  workspace: string | null;
  message: string;
}

interface PastAlarm extends Problem {
  raised_at: string;
  ended_at: string | null;
}

interface Status {
  enabled: boolean;
  node: string;
  members: Member[];
  shared_config?: boolean;
  problems?: Problem[];
  past_alarms?: PastAlarm[];
  voters?: Voter[];
  takeover?: string;
  rights?: { workspaces?: Rights[] };
}

const COLUMNS: Column<Member>[] = [
  { title: "Node", cell: ({ node, address }) => <Named name={node} detail={address} />, sortBy: ({ node }) => node },
  {
    title: "State",
    cell: ({ state, draining, stopped, lost, bridge }) => (
      <div class="badges">
        <State of={stopped && state !== "left" ? "stopped" : state} />
        {draining && !stopped && <Badge tone="warn">draining</Badge>}
        {lost && <Badge>declared lost</Badge>}
        {bridge && <Badge>bridge</Badge>}
      </div>
    ),
  },
  textColumn("Region", (member) => member.region),
  textColumn("Version", (member) => member.version),
  numberColumn("Lag (records)", (member) => member.lag),
  numberColumn("Round trip", (member) => member.rtt_ms, duration),
  numberColumn("Clock offset", (member) => member.clock_offset_ms, duration),
];

const VOTER_COLUMNS: Column<Voter>[] = [
  { title: "Voter", cell: ({ node, id }) => <Named name={node} detail={id} />, sortBy: ({ node }) => node },
  { title: "State", cell: ({ reachable }) => <State of={reachable ? "alive" : "unreachable"} /> },
];

const RIGHTS_COLUMNS: Column<Rights>[] = [
  textColumn("Workspace", (rights) => rights.workspace),
  { title: "State", cell: ({ state }) => <State of={state} /> },
  textColumn("Owner node", (rights) => rights.home),
  textColumn("Standby", (rights) => rights.deputy),
  moneyColumn("Leased here", (rights) => rights.held_usd),
  moneyColumn("Leased elsewhere", (rights) => rights.held_elsewhere_usd),
  moneyColumn("Unaccounted", (rights) => rights.unaccounted_usd),
];

function describe({ alarm, node, workspace, message }: Problem) {
  const subject = [words(alarm), node && `node ${node}`, workspace && `workspace ${workspace}`];
  return `${subject.filter(Boolean).join(", ")}. ${message}`;
}

function problemNotice(problem: Problem) {
  return <Notice tone="bad">Alarm: {describe(problem)}</Notice>;
}

// Without an end, the gateway cannot tell whether the cause lasts.
function pastNotice(past: PastAlarm) {
  return past.ended_at ? (
    <Notice>
      This alarm has ended: {describe(past)} Raised: <Time of={past.raised_at} />. Ended: <Time of={past.ended_at} />.
    </Notice>
  ) : (
    <Notice tone="warn">
      Earlier alarm: {describe(past)} Last raised: <Time of={past.raised_at} />.
    </Notice>
  );
}

function overview(status: Status) {
  const { enabled, node, members, problems = [], past_alarms = [], voters, takeover, rights } = status;
  const present = members.filter(({ state, lost }) => state !== "left" && !lost);
  const leave = (
    <FormOpener
      label="Leave"
      title={`Take ${node} out of the cluster?`}
      submit="Leave and exit"
      danger
      onSubmit={() => change(`${node} is leaving`, "POST", "/admin/cluster/leave")}
    >
      It finishes its calls and exits, and this dashboard goes with it.
    </FormOpener>
  );
  return (
    <>
      {!enabled && <Notice>This gateway runs alone. The configuration's section "cluster" joins it to others.</Notice>}
      {problems.map(problemNotice)}
      {past_alarms.map(pastNotice)}
      <Facts
        tiles
        of={{
          "This node": node,
          Alive: `${present.filter(({ state }) => state === "alive").length} of ${present.length}`,
          Regions: count(new Set(present.map(({ region }) => region)).size),
          Takeover: words(takeover ?? "off"),
          Configuration: status.shared_config ? "Shared" : "Each node's own",
        }}
      />
      <Card title="Members" actions={enabled && may("POST /admin/cluster/leave") && leave}>
        <Table label="Members" rows={members} columns={COLUMNS} />
      </Card>
      {voters && (
        <Card
          title="Voters"
          about="With three voters or more, their majority replaces a dead owner node. The first ones come from cluster.join."
        >
          <Table label="Voters" rows={voters} empty="This cluster has no voters." columns={VOTER_COLUMNS} />
        </Card>
      )}
      {rights?.workspaces && (
        <Card
          title="Budget leases"
          about="A workspace's owner node lends its budgets and its balance to the nodes. Up to 100 are listed."
        >
          <Table label="Budget leases" rows={rights.workspaces} columns={RIGHTS_COLUMNS} />
        </Card>
      )}
      {enabled && (
        <details>
          <summary>The whole status as JSON</summary>
          <Code text={printJson(status, 2)} />
        </details>
      )}
    </>
  );
}

export function Cluster() {
  const status = useGet<Status>("/admin/cluster", 3000);
  return (
    <Page title="Cluster" about="The members, as this node sees them.">
      <Loaded from={status}>{overview}</Loaded>
    </Page>
  );
}
