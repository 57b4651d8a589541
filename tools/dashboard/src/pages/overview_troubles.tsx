// The overview's cards on what needs attention. Each row leads to its cause.
import { type Groups, Link } from "../components/groups";
import { Card, Loaded } from "../components/layout";
import { PersonLink } from "../components/person_budget";
import { BREAKDOWN, type Breakdown, type Row } from "../components/spend";
import { Table } from "../components/table";
import { Badge, Money, Named, ReceiptLink, Time } from "../components/values";
import { type Budget, NEARLY_SPENT, budgetId, gone, outlook, share, useBudgets } from "../lib/budgets";
import { count, counted, percent, sentence, sum } from "../lib/format";
import { type List, type Resource, useGet, useList } from "../lib/hooks";
import type { Deployment, Receipt } from "../lib/objects";
import { type Refusal, refusedSince, refuserOf, useRefusals } from "../lib/refusals";
import { pageUrl, withQuery } from "../lib/router";
import { may } from "../lib/session";
import { type Tenants, keyUrl, teamUrl, useTenants } from "../lib/tenants";

const RISKS_SHOWN = 4;
const FAILURES_SHOWN = 5;

function Refused({ of }: { of: Refusal }) {
  const name = of.person ? <PersonLink of={of.person} /> : <a href={keyUrl(of.key.id)}>{of.key.name}</a>;
  return (
    <li>
      <Named name={name} detail={`${refuserOf(of)} has no room.`} />
      <Badge tone="bad">{refusedSince(of)}</Badge>
    </li>
  );
}

function RiskyBudget({ of, tenants }: { of: Budget; tenants: Tenants }) {
  const { scope, id, workspace, window, match } = of;
  const url = { key: keyUrl(id), team: teamUrl(workspace, id) }[scope] ?? pageUrl("budgets", { q: id });
  const name = { team: tenants.teamName(id), workspace: tenants.workspaceName(id) }[scope] ?? of.name ?? id;
  const { tone, text } = outlook(of);
  const detail = (
    <>
      <Money of={gone(of)} /> of the {scope}'s {window} <Money of={of.limit_usd} />
      {match && ` for ${match}`}
    </>
  );
  return (
    <li>
      <Named name={<a href={url}>{name}</a>} detail={detail} />
      <Badge tone={tone === "bad" ? tone : "warn"}>
        {endsEarly(of) ? sentence(text) : `${percent(share(of))} used`}
      </Badge>
    </li>
  );
}

const endsEarly = (budget: Budget) => ["warn", "bad"].includes(outlook(budget).tone);

export function BudgetsAtRisk() {
  const budgets = useBudgets();
  const tenants = useTenants();
  const refusals = useRefusals();
  const refusesItsKey = (budget: Budget) =>
    budget.scope === "key" && refusals.rows.some((each) => each.budget && budgetId(each.budget) === budgetId(budget));
  const risky = budgets.rows
    .filter((budget) => (endsEarly(budget) || share(budget) >= NEARLY_SPENT) && !refusesItsKey(budget))
    .sort((a, b) => share(b) - share(a));
  const items = [
    ...[...refusals.rows, ...refusals.people].map((each) => <Refused of={each} />),
    ...risky.map((each) => <RiskyBudget of={each} tenants={tenants} />),
  ];
  const all = items.length > RISKS_SHOWN ? `${count(items.length - RISKS_SHOWN)} more` : "All budgets";
  const calm = budgets.rows.length ? "No budget is at risk, and none refuses a key." : "There is no budget yet.";
  return (
    <Card title="Budgets at risk" actions={<a href={pageUrl("budgets")}>{all}</a>}>
      <Loaded
        from={{
          ...budgets,
          loading: budgets.loading || refusals.loading || tenants.loading,
          error: budgets.error ?? refusals.error,
        }}
      >
        {() =>
          items.length ? (
            <ul class="troubles">{items.slice(0, RISKS_SHOWN)}</ul>
          ) : (
            !refusals.error && <p class="empty">{refusals.loading ? "Loading…" : calm}</p>
          )
        }
      </Loaded>
    </Card>
  );
}

/** Takes rows by error_code. */
export const failuresOf = (rows: Row[]) => sum(rows, (row) => (row.name === null ? 0 : row.requests));

function Latest({ code, since, groups }: { code: string | null; since: string; groups: Groups }) {
  const { rows, loading, error } = useList<Receipt>(
    withQuery("/admin/receipts", { error_code: code, since, limit: 1 }),
    1,
  );
  const [receipt] = rows;
  if (!receipt) return <small aria-busy={loading}>{error?.message}</small>;
  const { request_id, timestamp, key_id, workspace, user, user_name, execution, routing } = receipt;
  const model = execution.model ?? routing.requested_model;
  return (
    <Named
      name={
        <ReceiptLink id={request_id}>
          <Time of={timestamp} />
        </ReceiptLink>
      }
      detail={
        <>
          {receipt.error?.scope === "user"
            ? groups.link("user", { workspace, user, user_name })
            : groups.link("key", { key: key_id })}
          {model && ` · ${model}`}
        </>
      }
    />
  );
}

/** One row for each cause, so that a flood of one does not hide the others. */
export function RecentFailures({
  causes,
  since,
  groups,
}: {
  causes: Resource<Breakdown>;
  since: string;
  groups: Groups;
}) {
  return (
    <Card title="Failed requests" actions={<a href={pageUrl("latency", { range: "24h" })}>All causes</a>}>
      <Loaded from={causes}>
        {({ data }) => (
          <Table<Row>
            label="Failed requests"
            rows={data
              .filter((row) => row.name)
              .sort((a, b) => b.requests - a.requests)
              .slice(0, FAILURES_SHOWN)}
            rowKey={({ name }) => name ?? ""}
            empty="No request has failed."
            columns={[
              {
                title: "Cause",
                cell: ({ name }) => (
                  <a href={pageUrl("receipts", { error_code: name, since })}>{sentence(name ?? "")}</a>
                ),
              },
              { title: "Latest", cell: ({ name }) => <Latest code={name} since={since} groups={groups} /> },
              { title: "Requests", right: true, cell: (row) => count(row.requests) },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

interface Provider {
  name: string;
  requests: number;
  failed: number;
  out: number; // deployments
}

/** A call that a fallback served does not name the provider that failed it, but that one's breaker tells. */
function failing(statuses: Row[], deployments: Deployment[]): Provider[] {
  const out = deployments
    .filter((each) => !each.disabled && (each.rejected || each.state === "breaker_open"))
    .map(({ deployment }) => deployment.split("/")[0] ?? "");
  const failed = statuses.filter((row) => row.then === "5xx");
  const requestsOf = (name: string, rows: Row[]) => sum(rows, (row) => (row.name === name ? row.requests : 0));
  return [...new Set([...out, ...failed.flatMap(({ name }) => name ?? [])])]
    .map((name) => ({
      name,
      requests: requestsOf(name, statuses),
      failed: requestsOf(name, failed),
      out: out.filter((each) => each === name).length,
    }))
    .sort((a, b) => b.out - a.out || b.failed - a.failed);
}

export function FailingProviders({ since }: { since: string }) {
  const seesProviders = may("GET /admin/deployments");
  const statuses = useGet<Breakdown>(withQuery(BREAKDOWN, { by: "provider", then: "status_class", since }));
  const deployments = useGet<List<Deployment>>(seesProviders ? "/admin/deployments" : null);
  const item = ({ name, requests, failed, out }: Provider) => (
    <li>
      <Named
        name={<Link to={seesProviders && pageUrl("providers", { q: name })}>{name}</Link>}
        detail={
          <Link to={failed > 0 && pageUrl("receipts", { provider: name, status: "5xx", since })}>
            {`${count(failed)} of ${counted(requests, "request")} failed`}
          </Link>
        }
      />
      <Badge tone={out ? "bad" : "warn"}>
        {out ? `${counted(out, "deployment")} out of use` : `${percent(failed / requests)} failed`}
      </Badge>
    </li>
  );
  const loading = statuses.loading || deployments.loading;
  return (
    <Card title="Failing providers" actions={seesProviders && <a href={pageUrl("providers")}>All providers</a>}>
      <Loaded from={{ ...statuses, loading, error: statuses.error ?? deployments.error }}>
        {({ data }) => {
          const items = failing(data, deployments.data?.data ?? []).map(item);
          return items.length ? <ul class="troubles">{items}</ul> : <p class="empty">No provider has failed.</p>;
        }}
      </Loaded>
    </Card>
  );
}
