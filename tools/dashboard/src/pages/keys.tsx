import { useState } from "preact/hooks";
import { Action, FormOpener } from "../components/actions";
import { Filters, Search, useSearch } from "../components/filters";
import { Card, Page } from "../components/layout";
import { Create, Declared, Edit, SecretDialog, boundsColumn, useMonthSpend } from "../components/objects";
import { ListTable, actionsColumn } from "../components/table";
import { Named, State } from "../components/values";
import { change } from "../lib/api";
import { type Field, PROMPT_CACHE_FIELD, grouped } from "../lib/fields";
import { day } from "../lib/format";
import { useList } from "../lib/hooks";
import { BUDGET_FIELDS, type Key, LIMIT_FIELDS, useIds, useWorkspaceField } from "../lib/objects";
import { useTenantPolicyFields } from "../lib/policies";
import { pageUrl, params, withQuery } from "../lib/router";
import { may } from "../lib/session";

const SCOPES = [
  ...["chat", "responses", "embeddings", "moderations", "images", "audio", "models", "endpoints", "receipts"],
  ...["files", "batches", "realtime", "rerank"],
];
const NAME: Field = { path: "name", label: "Name", required: true };
const STATUS: Field = {
  path: "status",
  label: "Status",
  kind: "select",
  choices: ["active", "disabled", "expired", "revoked"],
};
const MODELS: Field = {
  path: "models",
  label: "Models",
  kind: "list",
  placeholder: "*",
  hint: "Names or globs, with commas between",
};
const SETTINGS: Field[] = [
  { path: "environment", label: "Environment", kind: "select", choices: ["prod", "dev"], placeholder: "None" },
  { path: "expires_at", label: "Expires (UTC)", kind: "time" },
  { path: "tags", label: "Tags", kind: "tags", placeholder: "project=shop, owner=ada", wide: true },
  ...BUDGET_FIELDS,
  ...LIMIT_FIELDS,
  PROMPT_CACHE_FIELD,
  ...grouped("Waiting for room", [{ path: "queue_weight", label: "Queue weight", kind: "number", placeholder: "1" }]),
  ...grouped("Access", [
    { path: "endpoints", label: "Endpoints", kind: "list", placeholder: "*" },
    { path: "allow_ips", label: "Allowed IPs", kind: "list", placeholder: "Any" },
    { path: "scopes", label: "Scopes", kind: "set", choices: SCOPES },
  ]),
  ...grouped("Runs", [
    { path: "runs.budget_usd", label: "USD a run", kind: "usd", placeholder: "No budget" },
    { path: "runs.max_calls", label: "Calls a run", kind: "number", placeholder: "No limit" },
    { path: "runs.max_minutes", label: "Minutes a run", kind: "number", placeholder: "No limit" },
    { path: "runs.required", label: "Each call must name a run", kind: "flag" },
  ]),
];

/** A search shows its result once it has this many keys, or has seen all. */
const FOUND_ROWS = 20;

function keyActions(key: Key, fields: Field[], setSecret: (secret: string) => void) {
  const path = `/admin/keys/${key.id}`;
  const toggle = key.disabled ? "Enable" : "Disable";
  const rotate = async (body: object) =>
    setSecret((await change<{ secret: string }>(`Rotated ${key.name}`, "POST", `${path}/rotate`, body)).secret);
  return (
    <>
      {key.declared ? (
        <Declared />
      ) : (
        <>
          <Edit kind="key" object={key} fields={fields} />
          <FormOpener
            label="Rotate"
            title={`Rotate ${key.name}`}
            submit="Rotate"
            onSubmit={rotate}
            object={{ overlap_seconds: 86400 }}
            fields={[
              {
                path: "overlap_seconds",
                label: "Grace period of the old secret (seconds)",
                kind: "number",
                wide: true,
              },
            ]}
          />
        </>
      )}
      <Action label={toggle} run={() => change(`${toggle}d ${key.name}`, "PATCH", path, { disabled: !key.disabled })} />
      <FormOpener
        label="Revoke"
        title={`Revoke ${key.name}?`}
        submit="Revoke"
        danger
        onSubmit={() => change(`Revoked ${key.name}`, "DELETE", path)}
      >
        Its calls are refused and its streams end. This cannot be undone.
      </FormOpener>
    </>
  );
}

export function Keys() {
  const { search, typing } = useSearch();
  const query = { ...params(["workspace", "team", "status"]), search };
  const list = useList<Key>(withQuery("/admin/keys?limit=500", query), search ? FOUND_ROWS : 500);
  const [secret, setSecret] = useState<string>();
  const spend = useMonthSpend("key");
  const workspace = useWorkspaceField();
  const team: Field = { path: "team", label: "Team", choices: useIds("/admin/teams") };
  const access = [{ ...MODELS, choices: useIds("/admin/models") }, ...SETTINGS, ...useTenantPolicyFields()];
  return (
    <Page
      title="Keys"
      about="What applications call the gateway with."
      actions={<Create kind="key" fields={[NAME, workspace, team, ...access]} defaults={{ scopes: SCOPES }} />}
    >
      <Filters fields={[workspace, team, STATUS].map((field) => ({ ...field, placeholder: "Any" }))} />
      <Card title="Virtual keys" actions={<Search />}>
        {spend.notice}
        <ListTable<Key>
          label="Keys"
          list={{ ...list, loading: list.loading || typing }}
          rowKey={({ id }) => id}
          empty="No key matches."
          columns={[
            {
              title: "Key",
              sortBy: (key) => key.name,
              cell: (key) => (
                <Named
                  name={<a href={pageUrl("receipts", { key: key.id })}>{key.name}</a>}
                  detail={[key.workspace, key.team, key.secret_prefix].filter(Boolean).join(" · ")}
                />
              ),
            },
            { title: "Status", cell: (key) => <State of={key.status} />, sortBy: (key) => key.status },
            boundsColumn,
            {
              title: "Expires (UTC)",
              cell: (key) => key.expires_at && <time>{day(key.expires_at)}</time>,
              sortBy: (key) => key.expires_at ?? "never",
            },
            spend.column,
            may("PATCH /admin/keys/{id}") &&
              actionsColumn((key) => key.status !== "revoked" && keyActions(key, [NAME, team, ...access], setSecret)),
          ]}
        />
      </Card>
      {secret && <SecretDialog secret={secret} onClose={() => setSecret(undefined)} />}
    </Page>
  );
}
