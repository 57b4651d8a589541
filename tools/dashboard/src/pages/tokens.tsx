import { Card, Page } from "../components/layout";
import { Create, editColumn } from "../components/objects";
import { ListTable, textColumn } from "../components/table";
import { Badge } from "../components/values";
import { type Edits, type Field, headed } from "../lib/fields";
import { useList } from "../lib/hooks";
import type { JsonObject } from "../lib/json";
import type { Stored } from "../lib/objects";
import { choicesOf } from "../lib/tenant_fields";
import { type Tenants, useTenants } from "../lib/tenants";
import { zoned, zonedMinute } from "../lib/zone";

interface Token extends Stored {
  role: string;
  secret_prefix: string | null;
  expires_at: string | null;
  teams?: string[] | null;
  workspaces?: string[] | null;
}

const FIELDS: Field[] = [
  { path: "name", label: "Name", required: true },
  { path: "role", label: "Role", kind: "select", choices: ["viewer", "billing", "developer", "admin", "owner"] },
  { path: "expires_at", label: "Expires", kind: "time" },
  { path: "allow_ips", label: "Addresses", kind: "list", placeholder: "Any" },
];

const REACH: Field = {
  path: "reach",
  label: "Limited to",
  kind: "select",
  choices: [
    ["teams", "Some teams"],
    ["workspaces", "Some workspaces"],
  ],
  placeholder: "Nothing",
  hint: "The token then sees and changes only what belongs to those.",
};

function boundsFields({ role, reach }: Edits, tenants: Tenants): Field[] {
  if (role === "owner") return [];
  if (reach !== "teams" && reach !== "workspaces") return [REACH];
  const label = reach === "teams" ? "Its teams" : "Its workspaces";
  return [REACH, { path: reach, label, kind: "set", choices: choicesOf(tenants[reach].rows) }];
}

/** Without a list the token would reach the whole gateway, which is not what was asked for. */
function withoutReach({ reach, ...token }: JsonObject) {
  if (typeof reach === "string" && !(token[reach] as string[] | undefined)?.length)
    throw new Error(`Choose at least one of the ${reach}.`);
  return token;
}

function Bounds({ of: { teams, workspaces }, tenants }: { of: Token; tenants: Tenants }) {
  const names = [
    ...(teams ?? []).map((id) => `team ${tenants.teamName(id)}`),
    ...(workspaces ?? []).map((id) => `workspace ${tenants.workspaceName(id)}`),
  ];
  if (!names.length) return <span class="muted">The whole gateway</span>;
  return (
    <div class="badges">
      {names.map((name) => (
        <Badge>{name}</Badge>
      ))}
    </div>
  );
}

export function Tokens() {
  const tenants = useTenants();
  const list = useList<Token>("/admin/tokens");
  return (
    <Page
      title="Admin tokens"
      about="Access to this dashboard and the admin API without the master key."
      actions={
        <Create
          kind="token"
          fields={(edits) => [...FIELDS, ...headed("Reach", boundsFields(edits, tenants))]}
          complete={withoutReach}
          defaults={{ role: "viewer" }}
        />
      }
    >
      <Card title="All tokens">
        <ListTable<Token>
          label="Tokens"
          list={{ ...list, loading: list.loading || tenants.loading }}
          rowKey={({ id }) => id}
          empty="Give each person a token, and the audit log will name them."
          columns={[
            textColumn("Name", (token) => token.name),
            textColumn("Role", (token) => token.role),
            { title: "Reach", cell: (token) => <Bounds of={token} tenants={tenants} /> },
            textColumn("Begins with", (token) => token.secret_prefix),
            textColumn(zoned("Expires"), (token) => token.expires_at && zonedMinute(token.expires_at)),
            editColumn("token", []),
          ]}
        />
      </Card>
    </Page>
  );
}
