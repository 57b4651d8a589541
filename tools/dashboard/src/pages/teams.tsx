import { Search, searchFinds } from "../components/filters";
import { Card, Page } from "../components/layout";
import { Create, boundsColumn, editColumn, useMonthSpend } from "../components/objects";
import { ListTable, textColumn } from "../components/table";
import { useList } from "../lib/hooks";
import { BUDGET_FIELDS, type Bounded, LIMIT_FIELDS, type Stored, useWorkspaceField } from "../lib/objects";
import { BUDGET_DETAIL_FIELDS } from "../lib/policies";
import { pageUrl } from "../lib/router";

interface Team extends Stored, Bounded {
  workspace: string;
}

const FIELDS = [...BUDGET_FIELDS, ...LIMIT_FIELDS, ...BUDGET_DETAIL_FIELDS];

export function Teams() {
  const list = useList<Team>("/admin/teams");
  const spend = useMonthSpend("team");
  const newFields = [{ path: "id", label: "Name", required: true }, useWorkspaceField(), ...FIELDS];
  return (
    <Page
      title="Teams"
      about="Groups of keys that share a budget and limits."
      actions={<Create kind="team" fields={newFields} />}
    >
      <Card title="All teams" actions={<Search />}>
        {spend.notice}
        <ListTable<Team>
          label="Teams"
          list={list}
          rowKey={({ id }) => id}
          filter={(team) => searchFinds(team.id, team.workspace)}
          empty="No team here. A key joins a team by naming it."
          columns={[
            {
              title: "Team",
              cell: ({ id }) => <a href={pageUrl("keys", { team: id })}>{id}</a>,
              sortBy: ({ id }) => id,
            },
            textColumn("Workspace", (team) => team.workspace),
            boundsColumn,
            spend.column,
            editColumn("team", FIELDS),
          ]}
        />
      </Card>
    </Page>
  );
}
