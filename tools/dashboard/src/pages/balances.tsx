import { FormOpener } from "../components/actions";
import { SilentMembers } from "../components/cluster";
import { Filters } from "../components/filters";
import { Card, Facts, Loaded, Page } from "../components/layout";
import { Declared, Edit } from "../components/objects";
import { Release } from "../components/release";
import { ListTable, moneyColumn, textColumn } from "../components/table";
import { Figures, Money, Time } from "../components/values";
import { ask, change, toast } from "../lib/api";
import type { Field } from "../lib/fields";
import { day } from "../lib/format";
import { useGet, useList } from "../lib/hooks";
import { type Nusd, shortUsd } from "../lib/money";
import { type Stored, useWorkspaceField } from "../lib/objects";
import { param } from "../lib/router";
import { may, me } from "../lib/session";
import { governs, mayChange } from "../lib/tenants";
import { zoned } from "../lib/zone";

interface Balance {
  balance_usd: Nusd;
  credited_usd: Nusd;
  used_usd: Nusd;
  unaccounted_usd: Nusd;
  free_allowances: object[];
}

interface Transaction {
  type: string;
  amount_usd: Nusd;
  created_at: string;
  note?: string | null;
  reference?: string | null;
}

const FIELDS: Field[] = [
  { path: "amount_usd", label: "Amount (USD)", kind: "usd", required: true },
  { path: "reference", label: "Reference", required: true, hint: "A reference counts only once." },
  { path: "note", label: "Note" },
];

async function addCredit(workspace: string, route: string, values: object) {
  const { repeated } = await change<{ repeated: boolean }>("Credited", "POST", `${workspace}/${route}`, values);
  if (repeated) return void (toast.value = "This reference was used before, so nothing was added");
  // The credit is booked, so a failure here is not the form's.
  const now = await ask<Balance>("GET", `${workspace}/balance`).catch(() => null);
  if (now) toast.value = `Credited. The balance is now ${shortUsd(now.balance_usd)}`;
}

/** A line of usage sums a whole day of UTC. */
const timeOf = ({ type, created_at }: Transaction) =>
  type === "usage" ? <time>{day(created_at)}, the whole day in UTC</time> : <Time of={created_at} />;

interface Workspace extends Stored {
  auto_reload: { threshold_usd: Nusd | null; amount_usd: Nusd | null; webhook_url: string | null } | null;
}

const RELOAD_FIELDS: Field[] = [
  { path: "auto_reload.threshold_usd", label: "When the balance is below (USD)", kind: "usd" },
  { path: "auto_reload.amount_usd", label: "Top-up amount (USD)", kind: "usd" },
  {
    path: "auto_reload.webhook_url",
    label: "Webhook URL",
    wide: true,
    hint: "The gateway asks it to charge, and credits the amount on a 2xx. Empty all three fields to turn this off.",
  },
];

function AutoReload({ path }: { path: string }) {
  const workspace = useGet<Workspace>(path);
  const object = workspace.data;
  const editable = object && mayChange("workspace");
  const edit =
    object?.declared && !object.built_in ? (
      <Declared />
    ) : (
      object && <Edit kind="workspace" object={object} fields={RELOAD_FIELDS} />
    );
  return (
    <Card title="Automatic top-up" actions={editable && edit}>
      <Loaded from={workspace}>
        {({ auto_reload: reload }) =>
          reload?.amount_usd ? (
            <Facts
              of={{
                Below: <Money of={reload.threshold_usd} />,
                Amount: <Money of={reload.amount_usd} />,
                Webhook: reload.webhook_url,
              }}
            />
          ) : (
            <p class="muted">Off. Only deposits add to this balance.</p>
          )
        }
      </Loaded>
    </Card>
  );
}

export function Balances() {
  const workspace = param("workspace") || (me.value?.bounds?.workspaces?.[0] ?? "default");
  const path = `/admin/workspaces/${encodeURIComponent(workspace)}`;
  const balance = useGet<Balance>(`${path}/balance`);
  const ledger = useList<Transaction>(`${path}/transactions`);
  const credit = (label: string, route: string) =>
    may(`POST /admin/workspaces/{id}/${route}`) && (
      <FormOpener
        label={label}
        title={`${label} to ${workspace}`}
        primary={route === "deposits"}
        fields={FIELDS}
        submit={label}
        onSubmit={(values) => addCredit(path, route, values)}
      >
        This adds to the balance, which is <Money of={balance.data?.balance_usd} />.
      </FormOpener>
    );
  const held = balance.data?.unaccounted_usd;
  const release = !!held && governs("workspace") && may("POST /admin/budgets/release") && (
    <Release of={`the balance of ${workspace}`} amount={held} row={{ scope: "balance", id: workspace }} />
  );
  return (
    <Page
      title="Balances"
      about="Prepaid credit, from which a workspace pays for the models that you resell."
      actions={[release, credit("Credit back", "refunds"), credit("Deposit", "deposits")]}
    >
      <Filters fields={[useWorkspaceField()]} defaults={me.value?.bounds ? { workspace } : {}} />
      <SilentMembers />
      <Loaded from={balance}>
        {({ balance_usd, credited_usd, used_usd, unaccounted_usd, free_allowances }) => (
          <>
            <Facts
              tiles
              of={{
                Balance: <Money of={balance_usd} />,
                Credited: <Money of={credited_usd} />,
                Used: <Money of={used_usd} />,
                Unaccounted: Boolean(unaccounted_usd) && <Money of={unaccounted_usd} />,
              }}
            />
            {free_allowances.length > 0 && (
              <Card title="Free tokens">
                {free_allowances.map((allowance) => (
                  <Figures of={allowance} />
                ))}
              </Card>
            )}
            <AutoReload path={path} />
            <Card title="Ledger">
              <ListTable<Transaction>
                label="Ledger"
                list={ledger}
                empty="There is no transaction yet."
                columns={[
                  { title: zoned("Time"), cell: timeOf },
                  textColumn("Type", (each) => each.type),
                  textColumn("Reference", (each) => each.reference),
                  textColumn("Note", (each) => each.note),
                  moneyColumn("Amount", (each) => each.amount_usd),
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}
