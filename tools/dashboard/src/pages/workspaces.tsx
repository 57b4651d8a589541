import { Search, searchFinds } from "../components/filters";
import { Card, Page } from "../components/layout";
import { Create, boundsColumn, editColumn, useMonthSpend } from "../components/objects";
import { ListTable, textColumn } from "../components/table";
import { type Field, PROMPT_CACHE_FIELD } from "../lib/fields";
import { useList } from "../lib/hooks";
import { BUDGET_FIELDS, type Bounded, LIMIT_FIELDS, type Stored } from "../lib/objects";
import { useTenantPolicyFields } from "../lib/policies";
import { pageUrl } from "../lib/router";

interface Workspace extends Stored, Bounded {
  plan: string;
  residency: string | null;
}

const FIELDS: Field[] = [
  { path: "plan", label: "Plan", placeholder: "enterprise" },
  { path: "residency", label: "Residency", placeholder: "Any region" },
  ...BUDGET_FIELDS,
  ...LIMIT_FIELDS,
  PROMPT_CACHE_FIELD,
  { path: "platform_fee_percent", label: "Platform fee (%)", kind: "number" },
  { path: "allow_ips", label: "Allowed IPs", kind: "list", placeholder: "Any" },
  { path: "retention.receipts_days", label: "Retention (days)", kind: "number", placeholder: "90" },
  { path: "retention.store_prompts", label: "Store prompts", kind: "flag" },
  { path: "retention.store_responses", label: "Store responses", kind: "flag" },
];

export function Workspaces() {
  const list = useList<Workspace>("/admin/workspaces");
  const spend = useMonthSpend("workspace");
  const fields = [...FIELDS, ...useTenantPolicyFields()];
  return (
    <Page
      title="Workspaces"
      about="The tenants. Each owns its keys, teams, projects and balance."
      actions={<Create kind="workspace" fields={[{ path: "id", label: "Name", required: true }, ...fields]} />}
    >
      <Card title="All workspaces" actions={<Search />}>
        {spend.notice}
        <ListTable<Workspace>
          label="Workspaces"
          list={list}
          rowKey={({ id }) => id}
          filter={({ id }) => searchFinds(id)}
          empty="No workspace matches."
          columns={[
            {
              title: "Workspace",
              cell: ({ id }) => <a href={pageUrl("keys", { workspace: id })}>{id}</a>,
              sortBy: ({ id }) => id,
            },
            textColumn("Plan", (workspace) => workspace.plan),
            textColumn("Residency", (workspace) => workspace.residency),
            boundsColumn,
            spend.column,
            editColumn("workspace", fields),
          ]}
        />
      </Card>
    </Page>
  );
}
