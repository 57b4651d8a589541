import { Action, FormOpener } from "../components/actions";
import { type Coverage, CoverageNote } from "../components/coverage";
import { Card, Facts, Loaded, Notice, Page } from "../components/layout";
import { Badge, Code, Figure, Figures, Time, figureLabel } from "../components/values";
import { change } from "../lib/api";
import { count, roundedUsd, sentence } from "../lib/format";
import { useGet } from "../lib/hooks";
import { printJson } from "../lib/json";
import { type Nusd, approximateUsd } from "../lib/money";
import { param, setParams } from "../lib/router";
import { may } from "../lib/session";

interface Impact {
  metric: string;
  value: number | Nusd | null;
}

interface Recommendation {
  id: string;
  category: string;
  title: string;
  description: string;
  estimate: Impact;
  evidence: object;
  action: { method: string; path: string; body: object } | null;
  status: string;
  decided_at: string | null;
  outcome: (Impact & { requests: number }) | null;
}

const impact = ({ metric, value }: Impact) =>
  typeof value === "bigint"
    ? roundedUsd(approximateUsd(value))
    : value !== null && <Figure name={metric} value={value} />;

function Decide({ id, title, action }: Recommendation) {
  const decide = (verb: string, done: string) => () => change(done, "POST", `/admin/recommendations/${id}/${verb}`);
  return (
    <>
      <Action label="Dismiss" run={decide("dismiss", "Dismissed")} />

      <FormOpener
        label={action ? "Apply" : "Mark as done"}
        title={title}
        primary
        submit="Confirm"
        onSubmit={decide("apply", "Applied")}
      >
        {action ? (
          <Code text={`${action.method} ${action.path}\n${printJson(action.body, 2)}`} />
        ) : (
          "This change is yours to make. The gateway measures from now on what it brings."
        )}
      </FormOpener>
    </>
  );
}

function Item(item: Recommendation) {
  const { estimate, outcome, decided_at } = item;
  const decidable = item.status === "open" && may("POST /admin/recommendations/{id}/dismiss");
  return (
    <Card
      title={item.title}
      actions={
        <>
          <Badge>{item.category}</Badge>
          {decidable && <Decide {...item} />}
        </>
      }
    >
      <p>{item.description}</p>
      <Facts
        of={{
          Estimate: (
            <>
              <strong>{impact(estimate)}</strong> {figureLabel(estimate.metric).toLowerCase()}
            </>
          ),
          "What it brought": outcome && (
            <>
              <strong>{impact(outcome)}</strong> from {count(outcome.requests)} calls
            </>
          ),
          "Decided (UTC)": decided_at && <Time of={decided_at} />,
        }}
      />
      <details>
        <summary>Evidence</summary>
        <Figures of={item.evidence} />
      </details>
    </Card>
  );
}

export function Recommendations() {
  const list = useGet<{ coverage: Coverage; data: Recommendation[]; has_more: boolean }>("/admin/recommendations");
  const status = param("status") || "open";
  const shown = list.data?.data.filter((item) => item.status === status) ?? [];
  return (
    <Page
      title="Recommendations"
      about="What the receipts of the last weeks suggest."
      actions={
        <div class="segments" role="group" aria-label="Status">
          {["open", "applied", "dismissed"].map((each) => (
            <button aria-pressed={each === status} onClick={() => setParams({ status: each })}>
              {sentence(each)}
            </button>
          ))}
        </div>
      }
    >
      <Loaded from={list}>
        {({ coverage, has_more }) => (
          <>
            <CoverageNote of={coverage} />
            {!coverage.whole && (
              <Notice>Keys, budgets and servers are not judged in a cluster, since that needs all calls.</Notice>
            )}
            {has_more && status === "open" && <Notice>There are more. They appear as these are decided.</Notice>}
            {shown.map((item) => (
              <Item key={item.id} {...item} />
            ))}
            {!shown.length && <p class="card empty">There is no {status} recommendation.</p>}
          </>
        )}
      </Loaded>
    </Page>
  );
}
