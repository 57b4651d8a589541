import { Filters, Search, useSearch } from "../components/filters";
import { KeysTable, NewKey } from "../components/keys";
import { Card, Page } from "../components/layout";
import type { Field } from "../lib/fields";
import { useList } from "../lib/hooks";
import type { Key } from "../lib/objects";
import { useRefusals } from "../lib/refusals";
import { params, withQuery } from "../lib/router";
import { choicesOf, useKeyForm, workspaceField } from "../lib/tenant_fields";
import { useTenants } from "../lib/tenants";

/** A search shows its result once it has this many keys, or has seen all. */
const FOUND_ROWS = 20;

export function Keys() {
  const { search, typing } = useSearch();
  const query = { ...params(["workspace", "team", "status"]), search };
  const list = useList<Key>(withQuery("/admin/keys?limit=500", query), search ? FOUND_ROWS : 500);
  const tenants = useTenants();
  const form = useKeyForm(tenants);
  const filters: Field[] = [
    workspaceField(tenants),
    { path: "team", label: "Team", kind: "select", choices: choicesOf(tenants.teams.rows) },
    { path: "status", label: "Status", kind: "select", choices: ["active", "disabled", "expired", "revoked"] },
  ];
  return (
    <Page
      title="Keys"
      about="What applications call the gateway with."
      actions={<NewKey tenants={tenants} form={form} />}
    >
      <Filters fields={filters.map((field) => ({ ...field, placeholder: "Any" }))} />
      <Card title="Virtual keys" actions={<Search />}>
        <KeysTable
          list={{ ...list, loading: list.loading || typing }}
          tenants={tenants}
          form={form}
          refusals={useRefusals(params(["workspace", "team"]))}
          empty="No key matches."
        />
      </Card>
    </Page>
  );
}
