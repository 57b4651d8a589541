// Making, handing over, listing and changing keys.
import { useState } from "preact/hooks";
import { change } from "../lib/api";
import { asCurl } from "../lib/curl";
import { day } from "../lib/format";
import { type ListResource, useList } from "../lib/hooks";
import type { JsonObject } from "../lib/json";
import { type Key, type Model, chatModelIds } from "../lib/objects";
import { type Refusal, type Refusals, refuserOf, refusingSince } from "../lib/refusals";
import { withQuery } from "../lib/router";
import { clientOrigin, may } from "../lib/session";
import { type KeyForm, SCOPES, usualWorkspace } from "../lib/tenant_fields";
import { type Tenants, boundTo, keyUrl, teamUrl } from "../lib/tenants";
import { Action, FormOpener } from "./actions";
import { Dialog, Failure } from "./layout";
import { Declared, Edit, SECRET_NOTE, boundsColumn, useMonthSpend } from "./objects";
import { RaiseRefuser } from "./refusal";
import { ListTable, actionsColumn } from "./table";
import { Badge, Code, Named, State } from "./values";

type NewSecret = Key & { secret: string };

/** All that the holder of a new secret needs. */
function HandOver({ of: { id, name, secret }, onClose }: { of: NewSecret; onClose: () => void }) {
  const models = useList<Model>(withQuery("/admin/models", { key: id }));
  const [model] = chatModelIds(models.rows.toSorted((a, b) => (a.price?.output ?? 1e9) - (b.price?.output ?? 1e9)));
  const body = { model, messages: [{ role: "user", content: "Say hello." }] };
  const own = `${clientOrigin()}/ui/me`;
  return (
    <Dialog title={`Hand over ${name}`} onClose={onClose}>
      <div class="hand-over" aria-busy={models.loading}>
        <h3>Secret</h3>
        <p class="muted">Copy it now. {SECRET_NOTE}</p>
        <Code text={secret} />
        <h3>Base URL</h3>
        <p class="muted">For OpenAI's SDKs. Anthropic's and Gemini's take it without /v1.</p>
        <Code text={`${clientOrigin()}/v1`} />
        <h3>A first call</h3>
        <Failure error={models.error} />
        {model ? (
          <Code text={asCurl("/v1/chat/completions", body, { key: secret })} />
        ) : (
          models.data && <p class="muted">This key may use none of the gateway's chat models.</p>
        )}
        <h3>The holder's page</h3>
        <p class="muted">
          With the secret,{" "}
          <a href={own} target="_blank">
            {own}
          </a>{" "}
          shows the key's budgets and requests, and settings for SDKs and coding agents.
        </p>
      </div>
    </Dialog>
  );
}

export function NewKey({ tenants, form, team }: { tenants: Tenants; form: KeyForm; team?: string }) {
  const [made, setMade] = useState<NewSecret>();
  if (!may("POST /admin/keys") || (boundTo() === "team" && !tenants.teams.rows.length)) return null;
  const start = {
    scopes: SCOPES,
    workspace: usualWorkspace(tenants),
    team: team ?? (boundTo() === "team" ? tenants.teams.rows[0]?.id : undefined),
  };
  const create = async (values: JsonObject) =>
    setMade(
      await change<NewSecret>("Created the key", "POST", "/admin/keys", {
        ...values,
        workspace: form.workspaceOf(values),
      }),
    );
  return (
    <>
      <FormOpener
        label="New key"
        primary
        fields={(edits) => form.ofNewKey({ ...start, ...edits })}
        object={start}
        submit="Create"
        onSubmit={create}
      />
      {made && <HandOver of={made} onClose={() => setMade(undefined)} />}
    </>
  );
}

/** The new secret outlives the key's row, which a refresh may take away. */
export function useKeyActions(form: KeyForm) {
  const [rotated, setRotated] = useState<NewSecret>();
  function actions(key: Key) {
    if (key.status === "revoked" || !may("PATCH /admin/keys/{id}")) return null;
    if (key.people) return <Badge>for people</Badge>;
    const path = `/admin/keys/${key.id}`;
    const toggle = key.disabled ? "Enable" : "Disable";
    const rotate = async (body: object) =>
      setRotated(await change<NewSecret>(`Rotated ${key.name}`, "POST", `${path}/rotate`, body));
    return (
      <>
        {key.declared ? (
          <Declared />
        ) : (
          <>
            <Edit kind="key" object={key} fields={form.ofKey(key)} />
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
        <Action
          label={toggle}
          run={() => change(`${toggle}d ${key.name}`, "PATCH", path, { disabled: !key.disabled })}
        />
        <Revoke name={key.name} path={path} />
      </>
    );
  }
  return { actions, dialog: rotated && <HandOver of={rotated} onClose={() => setRotated(undefined)} /> };
}

export const Revoke = ({ name, path }: { name: string; path: string }) => (
  <FormOpener
    label="Revoke"
    title={`Revoke ${name}?`}
    submit="Revoke"
    danger
    onSubmit={() => change(`Revoked ${name}`, "DELETE", path)}
  >
    Its calls are refused and its streams end. This cannot be undone.
  </FormOpener>
);

function Status({ of, refusal }: { of: Key; refusal?: Refusal }) {
  if (!refusal) return <State of={of.status} />;
  return (
    <div class="refusing">
      <Badge tone="bad">{refusingSince(refusal.sinceMs)}</Badge>
      <small>{refuserOf(refusal)}</small>
    </div>
  );
}

interface TableProps {
  list: ListResource<Key>;
  tenants: Tenants;
  form: KeyForm;
  refusals: Refusals;
  empty: string;
}

export function KeysTable({ list, tenants, form, refusals, empty }: TableProps) {
  const spend = useMonthSpend("key");
  const { actions, dialog } = useKeyActions(form);
  const refusalOf = ({ id }: Key) => refusals.rows.find(({ key }) => key.id === id);
  const place = ({ workspace, team, secret_prefix }: Key) => (
    <>
      {tenants.workspaceName(workspace)}
      {team && [" · ", <a href={teamUrl(workspace, team)}>{tenants.teamName(team)}</a>]}
      {secret_prefix && ` · ${secret_prefix}`}
    </>
  );
  return (
    <>
      {spend.notice}
      <Failure error={refusals.error} />
      <ListTable<Key>
        label="Keys"
        list={{ ...list, loading: list.loading || refusals.loading || tenants.loading }}
        rowKey={({ id }) => id}
        empty={empty}
        columns={[
          {
            title: "Key",
            sortBy: (key) => key.name,
            cell: (key) => <Named name={<a href={keyUrl(key.id)}>{key.name}</a>} detail={place(key)} />,
          },
          {
            title: "Status",
            cell: (key) => <Status of={key} refusal={refusalOf(key)} />,
            sortBy: (key) => (refusalOf(key) ? "" : key.status),
          },
          boundsColumn,
          list.rows.some((key) => key.expires_at) && {
            title: "Expires (UTC)",
            cell: (key) => key.expires_at && <time>{day(key.expires_at)}</time>,
            sortBy: (key) => key.expires_at ?? "never",
          },
          spend.column,
          may("PATCH /admin/keys/{id}") &&
            actionsColumn((key) => {
              const refusal = refusalOf(key);
              return (
                <>
                  {refusal && <RaiseRefuser of={refusal} primary />}
                  {actions(key)}
                </>
              );
            }),
        ]}
      />
      {dialog}
    </>
  );
}
