// What the pages of keys, teams, workspaces, tokens and connections share.
import type { ComponentChildren } from "preact";
import { change } from "../lib/api";
import type { Field } from "../lib/fields";
import { compact, counted, day, sentence, words } from "../lib/format";
import { type Resource, useList } from "../lib/hooks";
import { type JsonObject, getPath } from "../lib/json";
import type { Bounded, Spend, Stored } from "../lib/objects";
import { may } from "../lib/session";
import { DISPLAY_NAME } from "../lib/tenant_fields";
import { type Kind, governs, isDeclared, mayRename, titleOf } from "../lib/tenants";
import { update } from "../lib/writes";
import { Delete, FormOpener } from "./actions";
import type { FormProps } from "./form";
import { Failure, Loaded, Page, Unanswered } from "./layout";
import { SECRET_NOTE, showSecret } from "./new_secrets";
import { type Column, actionsColumn, moneyColumn } from "./table";
import { Badge, Money } from "./values";

interface CreateProps {
  kind: Kind;
  fields: FormProps["fields"];
  defaults?: object;
  /** Turns the form's values into the request's body. */
  complete?: (values: JsonObject) => object;
}

export function Create({ kind, fields, defaults, complete = (values) => values }: CreateProps) {
  if (!may(`POST /admin/${kind}s`) || !governs(kind)) return null;
  async function create(values: JsonObject) {
    const path = `/admin/${kind}s`;
    const { secret } = await change<{ secret?: string }>(`Created the ${kind}`, "POST", path, complete(values));
    if (secret) showSecret({ kind: "plain", title: "Copy the secret now", note: SECRET_NOTE, secret });
  }
  return (
    <FormOpener label={`New ${kind}`} primary fields={fields} object={defaults} submit="Create" onSubmit={create} />
  );
}

interface EditProps {
  kind: Kind;
  object: Stored;
  fields: Field[];
  label?: string;
  title?: string;
}

export function Edit({ kind, object, fields, label = "Edit", title }: EditProps) {
  const name = titleOf(object);
  return (
    <FormOpener
      label={label}
      title={title ?? `${label} ${name}`}
      fields={fields}
      object={object}
      submit="Save"
      onSubmit={(_, patch) => update(`Saved ${name}`, `/admin/${kind}s/${object.id}`, object, patch)}
    />
  );
}

export const Declared = () => <Badge>in the file</Badge>;

const mayDelete = (kind: Kind) => may(`DELETE /admin/${kind}s/{id}`) && governs(kind);

/** Edit and Delete, for those who may. An admin can only rename what binds them. */
export function editActions(kind: Kind, object: Stored, fields: Field[], more?: ComponentChildren) {
  if (!mayDelete(kind) && !mayRename(kind)) return null;
  if (isDeclared(object)) return <Declared />;
  if (mayRename(kind)) return <Edit kind={kind} object={object} fields={[DISPLAY_NAME]} label="Rename" />;
  return (
    <>
      {more}
      {fields.length > 0 && <Edit kind={kind} object={object} fields={fields} />}
      {!object.built_in && <Delete name={titleOf(object)} path={`/admin/${kind}s/${object.id}`} seen={object} />}
    </>
  );
}

export function editColumn<T extends Stored>(kind: Kind, fields: Field[], more?: (object: T) => ComponentChildren) {
  return (
    (mayDelete(kind) || mayRename(kind)) &&
    actionsColumn<T>((object) => editActions(kind, object, fields, more?.(object)))
  );
}

/** Stands for the page of something that is still loading, or is not there. */
export function Missing({ kind, from }: { kind: string; from: Resource<unknown> }) {
  const isGone = !from.loading && !from.error;
  return (
    <Page
      title={isGone ? `No such ${kind}` : sentence(kind)}
      about={isGone && "It may have been deleted, or it is not yours to see."}
    >
      <Loaded from={from}>{() => null}</Loaded>
    </Page>
  );
}

const MODEL_BUDGETS_SHOWN = 3;

const amountBadges = (budget: object, models = "") =>
  Object.entries(budget)
    .filter(([, amount]) => typeof amount === "bigint")
    .map(([name, amount]) => (
      <Badge>
        <Money of={amount as bigint} /> {words(name.replace("_usd", ""))}
        {models}
      </Badge>
    ));

export const boundsColumn: Column<Bounded> = {
  title: "Budget and limits",
  cell({ budget, limits }) {
    const amounts = amountBadges(budget);
    const rates = Object.entries(limits).filter(([, limit]) => typeof limit === "number" && limit > 0);
    const models = (getPath(budget, "models") ?? []) as { match: string }[];
    const more = models.length - MODEL_BUDGETS_SHOWN;
    if (!amounts.length && !rates.length && !models.length) return null;
    return (
      <div class="badges">
        {amounts}
        {models.slice(0, MODEL_BUDGETS_SHOWN).map((each) => amountBadges(each, ` for ${each.match}`))}
        {more > 0 && <Badge>{counted(more, "more model budget")}</Badge>}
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
