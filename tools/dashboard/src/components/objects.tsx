// What the pages of keys, teams, workspaces, tokens and connections share.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { change } from "../lib/api";
import type { Field } from "../lib/fields";
import { compact, day, words } from "../lib/format";
import { useList } from "../lib/hooks";
import type { Bounded, Spend, Stored } from "../lib/objects";
import { may } from "../lib/session";
import { Delete, FormOpener } from "./actions";
import { Dialog, Failure, Unanswered } from "./layout";
import { type Column, actionsColumn, moneyColumn } from "./table";
import { Badge, Code, Money } from "./values";

type Kind = "key" | "team" | "workspace" | "token" | "connection" | "project";

export function SecretDialog({ secret, onClose }: { secret: string; onClose: () => void }) {
  return (
    <Dialog title="Copy the secret now" onClose={onClose}>
      <p>The gateway keeps only its hash, and cannot show it again.</p>
      <Code text={secret} />
    </Dialog>
  );
}

export function Create({ kind, fields, defaults }: { kind: Kind; fields: Field[]; defaults?: object }) {
  const [secret, setSecret] = useState<string>();
  if (!may(`POST /admin/${kind}s`)) return null;
  const create = async (values: object) =>
    setSecret((await change<{ secret?: string }>(`Created the ${kind}`, "POST", `/admin/${kind}s`, values)).secret);
  return (
    <>
      <FormOpener label={`New ${kind}`} primary fields={fields} object={defaults} submit="Create" onSubmit={create} />
      {secret && <SecretDialog secret={secret} onClose={() => setSecret(undefined)} />}
    </>
  );
}

export function Edit({ kind, object, fields }: { kind: Kind; object: Stored; fields: Field[] }) {
  const name = object.name ?? object.id;
  return (
    <FormOpener
      label="Edit"
      title={`Edit ${name}`}
      fields={fields}
      object={object}
      submit="Save"
      onSubmit={(_, patch) => change(`Saved ${name}`, "PATCH", `/admin/${kind}s/${object.id}`, patch)}
    />
  );
}

export const Declared = () => <Badge>in the file</Badge>;

/** Edit and Delete, for the roles that may. */
export function editColumn<T extends Stored>(kind: Kind, fields: Field[], more?: (object: T) => ComponentChildren) {
  return (
    may(`DELETE /admin/${kind}s/{id}`) &&
    actionsColumn<T>((object) =>
      object.declared && !object.built_in ? (
        <Declared />
      ) : (
        <>
          {more?.(object)}
          {fields.length > 0 && <Edit kind={kind} object={object} fields={fields} />}
          {!object.built_in && <Delete name={object.name ?? object.id} path={`/admin/${kind}s/${object.id}`} />}
        </>
      ),
    )
  );
}

export const boundsColumn: Column<Bounded> = {
  title: "Budget and limits",
  cell({ budget, limits }) {
    const amounts = Object.entries(budget).filter(([, amount]) => typeof amount === "bigint");
    const rates = Object.entries(limits).filter(([, limit]) => typeof limit === "number" && limit > 0);
    if (!amounts.length && !rates.length) return null;
    return (
      <div class="badges">
        {amounts.map(([name, amount]) => (
          <Badge>
            <Money of={amount} /> {words(name.replace("_usd", ""))}
          </Badge>
        ))}
        {rates.map(([name, limit]) => (
          <Badge>
            {compact(limit)} {name}
          </Badge>
        ))}
      </div>
    );
  },
};

/** The column of this month's spend, and a notice for when it is incomplete. */
export function useMonthSpend(kind: Kind) {
  const list = useList<Spend & Record<Kind, string>>(
    `/admin/spend?by=${kind}&from=${day(Date.now()).slice(0, 8)}01&limit=1000`,
    10_000,
  );
  const amounts = new Map(list.rows.map((row) => [row[kind], row.spend_usd]));
  const unlisted = list.data && !list.more ? 0n : null;
  return {
    column: moneyColumn<Stored>("Spend this month", ({ id }) => amounts.get(id) ?? unlisted),
    notice: (
      <div class="stack" aria-busy={list.loading}>
        <Failure error={list.error} />
        <Unanswered of={list.data} />
      </div>
    ),
  };
}
