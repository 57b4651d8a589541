import { Card, Page } from "../components/layout";
import { Create, editColumn } from "../components/objects";
import { ListTable, textColumn } from "../components/table";
import type { Field } from "../lib/fields";
import { dateTime } from "../lib/format";
import { useList } from "../lib/hooks";
import type { Stored } from "../lib/objects";

interface Token extends Stored {
  role: string;
  secret_prefix: string | null;
  expires_at: string | null;
}

const FIELDS: Field[] = [
  { path: "name", label: "Name", required: true },
  { path: "role", label: "Role", kind: "select", choices: ["viewer", "billing", "developer", "admin", "owner"] },
  { path: "expires_at", label: "Expires (UTC)", kind: "time" },
  { path: "allow_ips", label: "Addresses", kind: "list", placeholder: "Any" },
];

export function Tokens() {
  const list = useList<Token>("/admin/tokens");
  return (
    <Page
      title="Admin tokens"
      about="Access to this dashboard and the admin API without the master key."
      actions={<Create kind="token" fields={FIELDS} defaults={{ role: "viewer" }} />}
    >
      <Card title="All tokens">
        <ListTable<Token>
          label="Tokens"
          list={list}
          rowKey={({ id }) => id}
          empty="Give each person a token, and the audit log will name them."
          columns={[
            textColumn("Name", (token) => token.name),
            textColumn("Role", (token) => token.role),
            textColumn("Begins with", (token) => token.secret_prefix),
            textColumn("Expires (UTC)", (token) => token.expires_at && dateTime(token.expires_at)),
            editColumn("token", []),
          ]}
        />
      </Card>
    </Page>
  );
}
