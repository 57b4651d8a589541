// People: end users and those who sign in, with the keys that they have made for themselves.
import { count, day } from "../lib/format";
import { useList } from "../lib/hooks";
import { useRange } from "../lib/ranges";
import { type Query, withQuery } from "../lib/router";
import { may } from "../lib/session";
import { type Tenants, personUrl } from "../lib/tenants";
import { Revoke } from "./keys";
import { Card, Failure, Loaded, Notice } from "./layout";
import type { Row } from "./spend";
import { ListTable, Table, actionsColumn, moneyColumn, numberColumn, textColumn } from "./table";
import { shareColumn, useBreakdown } from "./usage";
import { Named, State } from "./values";

interface PersonalKey {
  id: string;
  name: string;
  user: string;
  workspace: string;
  team: string | null;
  secret_prefix: string;
  expires_at: string;
}

const usePersonalKeys = (workspace: Query[string]) =>
  useList<PersonalKey>(withQuery("/admin/personal-keys?limit=1000", { workspace }), Infinity);

const personId = (workspace: string | null, user: string | null) => `${workspace} ${user}`;
const NOTHING = { requests: 0, spend_usd: 0n };

interface PeopleProps {
  subject: Query;
  tenants: Tenants;
  filter?: (...texts: unknown[]) => boolean;
}

/** Those who made a request in the range, and then those who only hold a key. */
export function PeopleTable({ subject, tenants, filter }: PeopleProps) {
  const groups = useBreakdown({ ...subject, ...useRange(), by: "user", then: "workspace" });
  const keys = usePersonalKeys(subject.workspace);
  const people = new Map(groups.data?.data.flatMap((row) => (row.name ? [[personId(row.then, row.name), row]] : [])));
  const held = new Map<string, number>();
  for (const { workspace, user, team } of keys.rows) {
    if (subject.team && team !== subject.team) continue;
    const id = personId(workspace, user);
    held.set(id, (held.get(id) ?? 0) + 1);
    if (!people.has(id) && !groups.data?.has_more) people.set(id, { ...NOTHING, name: user, then: workspace } as Row);
  }
  const title = (row: Row) => row.user_name ?? row.name ?? "";
  return (
    <Loaded from={{ ...groups, loading: groups.loading || keys.loading || tenants.loading }}>
      {({ data, total, has_more }) => (
        <>
          <Failure error={keys.error} />
          {has_more && <Notice>These are the {count(data.length)} who spent the most.</Notice>}
          <Table<Row>
            label="People"
            rows={[...people.values()].filter((row) => filter?.(row.name, row.user_name) ?? true)}
            empty="Nobody here. A request names its person by their sign-in, or as an end user of its workspace."
            columns={[
              {
                title: "Person",
                sortBy: title,
                cell: (row) => (
                  <Named
                    name={<a href={personUrl(row.then ?? "", row.name ?? "")}>{title(row)}</a>}
                    detail={row.user_name && row.name}
                  />
                ),
              },
              !subject.team && textColumn("Workspace", (row) => tenants.workspaceName(row.then ?? "")),
              held.size > 0 && numberColumn("Own keys", (row) => held.get(personId(row.then, row.name))),
              shareColumn(total),
              numberColumn("Requests", (row) => row.requests),
              moneyColumn("Spend", (row) => row.spend_usd),
            ]}
          />
        </>
      )}
    </Loaded>
  );
}

export function KeysOfPerson({ workspace, user }: Record<"workspace" | "user", string>) {
  return (
    <Card title="Own keys" about="Keys that this person has made. They act as the person.">
      <ListTable<PersonalKey>
        label="Own keys"
        list={usePersonalKeys(workspace)}
        filter={(key) => key.user === user}
        rowKey={({ id }) => id}
        empty="This person has no key of their own."
        columns={[
          { title: "Key", cell: (key) => <Named name={key.name} detail={key.secret_prefix} /> },
          {
            title: "Status",
            cell: (key) => <State of={Date.parse(key.expires_at) > Date.now() ? "active" : "expired"} />,
          },
          textColumn("Expires (UTC)", (key) => day(key.expires_at)),
          may("DELETE /admin/personal-keys/{id}") &&
            actionsColumn((key) => <Revoke name={key.name} path={`/admin/personal-keys/${key.id}`} />),
        ]}
      />
    </Card>
  );
}
