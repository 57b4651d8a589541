import { FormOpener } from "../components/actions";
import { SilentMembers } from "../components/cluster";
import { Search, searchFinds } from "../components/filters";
import { Card, Page } from "../components/layout";
import { Release } from "../components/release";
import { ListTable, actionsColumn, moneyColumn, textColumn } from "../components/table";
import { Badge, Bar, Named } from "../components/values";
import { change, download } from "../lib/api";
import type { Field } from "../lib/fields";
import { runsOutMs } from "../lib/forecast";
import { dateTime, day, percent } from "../lib/format";
import { useList } from "../lib/hooks";
import type { Nusd } from "../lib/money";
import { withQuery } from "../lib/router";
import { may } from "../lib/session";

interface Budget {
  scope: string;
  id: string;
  name: string | null;
  workspace: string;
  match: string | null;
  time_zone: string;
  window: string;
  limit_usd: Nusd;
  spent_usd: Nusd;
  unaccounted_usd: Nusd;
  starts_at: string;
  resets_at: string;
}

interface Alert {
  workspace: string;
  threshold_percent: number;
  webhook_url: string | null;
}

const WEEK_MS = 7 * 86_400_000;

const ALERT_FIELDS: Field[] = [
  { path: "threshold_percent", label: "Threshold (%)", kind: "number" },
  { path: "webhook_url", label: "Webhook", wide: true },
];

const gone = (budget: Budget) => budget.spent_usd + budget.unaccounted_usd;
const share = (budget: Budget) => (budget.limit_usd ? Number(gone(budget)) / Number(budget.limit_usd) : 1);

function outlook(budget: Budget) {
  if (gone(budget) >= budget.limit_usd) return { tone: "bad", text: "spent" } as const;
  const endMs = runsOutMs(share(budget), Date.parse(budget.starts_at), Date.now());
  if (endMs === null) return { tone: "plain", text: "too early to say" } as const;
  if (endMs >= Date.parse(budget.resets_at)) return { tone: "good", text: "lasts" } as const;
  return { tone: "warn", text: `runs out ${dateTime(endMs).slice(0, 16)} UTC` } as const;
}

/** A gateway may know a zone that this browser does not. */
function endOf({ resets_at, time_zone }: Budget) {
  if (time_zone === "UTC") return day(resets_at);
  try {
    const local = new Date(resets_at).toLocaleString("sv", { timeZone: time_zone }); // Swedish writes ISO dates
    return `${local.slice(0, 16).replace(" 00:00", "")}, ${time_zone}`;
  } catch {
    return day(resets_at);
  }
}

function detailOf({ scope, workspace, match }: Budget) {
  const owner = scope === "workspace" ? scope : `${scope} in ${workspace}`;
  return match === null ? owner : `${owner}, models ${match}`;
}

function resetBudget({ scope, id, name, workspace, match, window }: Budget) {
  return (
    <FormOpener
      label="Reset"
      title={`Reset the ${window} budget of ${name ?? id}?`}
      submit="Reset"
      danger
      onSubmit={() => change("Reset", "POST", "/admin/budgets/reset", { scope, id, workspace, match, window })}
    >
      The whole amount can be spent again until the window ends. Receipts and statements stay as they are.
    </FormOpener>
  );
}

function releaseBudget({ scope, id, name, workspace, match, window, unaccounted_usd }: Budget) {
  if (!unaccounted_usd) return null;
  return (
    <Release
      of={`the ${window} budget of ${name ?? id}`}
      amount={unaccounted_usd}
      row={{ scope, id, workspace, match, window }}
    />
  );
}

const STATEMENT_FIELDS: Field[] = [
  { path: "month", label: "Month", required: true, hint: "Such as 2026-01" },
  { path: "time_zone", label: "Time zone", choices: Intl.supportedValuesOf("timeZone"), placeholder: "UTC" },
  { path: "by", label: "Group by", kind: "select", required: true, choices: ["team", "tag", "key", "workspace"] },
  { path: "tag", label: "Tag name", hint: "Only when grouped by tag" },
];

/** A monthly budget in the zone that most of them have. */
function usualMonthly(budgets: Budget[]) {
  const byZone = new Map<string, Budget[]>();
  for (const budget of budgets.filter(({ window }) => window === "monthly"))
    byZone.set(budget.time_zone, [...(byZone.get(budget.time_zone) ?? []), budget]);
  return [...byZone.values()].sort((a, b) => b.length - a.length)[0]?.[0];
}

function Statement({ budgets }: { budgets: Budget[] }) {
  const usual = usualMonthly(budgets);
  const now = new Date();
  const startMs = usual ? Date.parse(usual.starts_at) : Date.UTC(now.getUTCFullYear(), now.getUTCMonth());
  const month = new Date(startMs - WEEK_MS).toISOString().slice(0, 7); // in the month before, in any zone
  return (
    <FormOpener
      label="Statement"
      title="A month's statement"
      fields={STATEMENT_FIELDS}
      object={{ month, time_zone: usual?.time_zone === "UTC" ? undefined : usual?.time_zone, by: "team" }}
      submit="Export CSV"
      onSubmit={(values) => {
        const { month, time_zone, by, tag } = values as { month: string; time_zone?: string; by: string; tag?: string };
        const query = { month, time_zone: time_zone || null, by, tag: by === "tag" ? (tag ?? "") : null };
        return download(withQuery("/admin/statement", query), `statement-${month}-by-${by}.csv`);
      }}
    />
  );
}

function editAlert(alert: Alert) {
  const { workspace } = alert;
  return (
    <FormOpener
      label="Edit"
      title={`Alerts of ${workspace}`}
      fields={ALERT_FIELDS}
      object={alert}
      submit="Save"
      onSubmit={(_, patch) => change("Saved", "PATCH", "/admin/alerts", { workspace, ...patch })}
    />
  );
}

export function Budgets() {
  const budgets = useList<Budget>("/admin/budgets");
  const alerts = useList<Alert>("/admin/alerts");
  return (
    <Page
      title="Budgets"
      about="Set a budget on its key, team, workspace or endpoint. Windows are UTC unless it has a time zone."
      actions={<Statement budgets={budgets.rows} />}
    >
      <SilentMembers />
      <Card title="Current windows" about="The outlook continues each window's rate so far." actions={<Search />}>
        <ListTable<Budget>
          label="Budgets"
          list={budgets}
          filter={(each) => searchFinds(each.name, each.id, each.scope, each.workspace, each.match)}
          empty="No budget here."
          columns={[
            { title: "Budget", cell: (each) => <Named name={each.name ?? each.id} detail={detailOf(each)} /> },
            { title: "Window", cell: (each) => <Named name={each.window} detail={<time>until {endOf(each)}</time>} /> },
            {
              title: "Used",
              sortBy: share,
              cell: (each) => (
                <div class="share">
                  <Bar share={share(each)} tone={outlook(each).tone} />
                  {percent(share(each))}
                </div>
              ),
            },
            moneyColumn("Spent", (each) => each.spent_usd),
            budgets.rows.some((each) => each.unaccounted_usd) &&
              moneyColumn("Unaccounted", (each) => each.unaccounted_usd),
            moneyColumn("Limit", (each) => each.limit_usd),
            { title: "Outlook", cell: (each) => <Badge tone={outlook(each).tone}>{outlook(each).text}</Badge> },
            may("POST /admin/budgets/reset") && actionsColumn((each) => [releaseBudget(each), resetBudget(each)]),
          ]}
        />
      </Card>
      <Card title="Alerts" about="The webhook hears of budgets at the threshold, expiring keys and unusual spend.">
        <ListTable<Alert>
          label="Alerts"
          list={alerts}
          rowKey={(alert) => alert.workspace}
          columns={[
            textColumn("Workspace", (alert) => alert.workspace),
            { title: "Threshold", cell: (alert) => percent(alert.threshold_percent / 100) },
            textColumn("Webhook", (alert) => alert.webhook_url),
            may("PATCH /admin/alerts") && actionsColumn(editAlert),
          ]}
        />
      </Card>
    </Page>
  );
}
