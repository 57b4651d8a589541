import { useEffect, useRef, useState } from "preact/hooks";
import { type Coverage, CoverageNote } from "../components/coverage";
import { Editor, useConfigText } from "../components/editor";
import { RangePicker } from "../components/filters";
import { Form } from "../components/form";
import { Card, Facts, Failure, Notice, Page } from "../components/layout";
import { Table, moneyColumn, numberColumn, textColumn } from "../components/table";
import { Figure, Money, Named, ReceiptLink, State, Time } from "../components/values";
import { ask } from "../lib/api";
import { count, iso } from "../lib/format";
import { getPath } from "../lib/json";
import type { Nusd } from "../lib/money";
import { useRange } from "../lib/ranges";
import { zoned } from "../lib/zone";

type Pair<T> = Record<"past" | "what_if", T>;
type ModelSums = Pair<{ requests: number; spend_usd: Nusd }> & { model: string };
type Difference = Pair<Outcome> & { request_id: string; timestamp: string };
type Group = Pair<{ spend_usd: Nusd }> & { receipts: number; different: number };

interface Outcome {
  status: number;
  model: string | null;
  provider: string | null;
  credential: string | null;
  cost_usd: Nusd;
}

interface Report {
  coverage: Coverage;
  replayed: Group;
  repriced: Group;
  assumed: number;
  without_history: number;
  ignored: { field: string; reason: string }[];
  models: ModelSums[];
  differences: Difference[];
  has_more: boolean;
}

const MEASURES = Object.entries({
  spend_usd: "Spend",
  served: "Served",
  failed: "Failed",
  "refusals.budget": "Refused by a budget",
  "refusals.rate_limit": "Refused by a limit",
  "refusals.other": "Refused otherwise",
  "latency_ms.p50": "Latency p50",
  "latency_ms.p95": "Latency p95",
  "latency_ms.p99": "Latency p99",
});

function Comparison({ title, about, group }: { title: string; about: string; group: Group }) {
  const figure =
    (side: object) =>
    ([path]: [string, string]) => {
      const value = getPath(side, path);
      return value === undefined ? null : <Figure name={path.replace(/\..*/, "")} value={value} />;
    };
  return (
    <Card title={title} about={`${count(group.receipts)} ${about}`}>
      <Table<[string, string]>
        label={title}
        rows={MEASURES}
        columns={[
          { title: "Measure", cell: ([, label]) => label },
          { title: "As it was", right: true, cell: figure(group.past) },
          { title: "What if", right: true, cell: figure(group.what_if) },
        ]}
      />
    </Card>
  );
}

const outcome = ({ status, model, provider, credential }: Outcome) => (
  <Named
    name={
      <>
        <State of={status} /> {model}
      </>
    }
    detail={[provider, credential].filter(Boolean).join("/")}
  />
);

function Ignored({ ignored }: Report) {
  if (!ignored.length) return null;
  return (
    <Notice tone="warn">
      The replay ignores these fields, wholly or in part:
      {ignored.map(({ field, reason }) => (
        <p>
          <code>{field}</code>: {reason}
        </p>
      ))}
    </Notice>
  );
}

function Result({ coverage, replayed, repriced, assumed, without_history, models, differences, has_more }: Report) {
  const spend = (side: "past" | "what_if") => replayed[side].spend_usd + repriced[side].spend_usd;
  return (
    <>
      <Facts
        tiles
        of={{
          "It cost": <Money of={spend("past")} />,
          "It would have cost": <Money of={spend("what_if")} />,
          Difference: <Money of={spend("what_if") - spend("past")} />,
          "Calls that differ": count(replayed.different + repriced.different),
        }}
      />
      <CoverageNote of={coverage} />
      {assumed > 0 && (
        <Notice tone="warn">
          {count(assumed)} calls lack a fact that this configuration reads, so it was assumed.
        </Notice>
      )}
      {without_history > 0 && (
        <Notice tone="warn">{count(without_history)} calls would go to a deployment whose latency is unknown.</Notice>
      )}
      <div class="columns">
        <Comparison title="Replayed" about="calls were routed, reserved and priced again." group={replayed} />
        {repriced.receipts > 0 && (
          <Comparison title="Priced anew" about="older, tool and HTTP calls keep their decision." group={repriced} />
        )}
      </div>
      <Card title="By model">
        <Table<ModelSums>
          label="By model"
          rows={models}
          columns={[
            textColumn("Model", (row) => row.model),
            numberColumn("Requests", (row) => row.past.requests),
            numberColumn("Would get", (row) => row.what_if.requests),
            moneyColumn("Cost", (row) => row.past.spend_usd),
            moneyColumn("Would cost", (row) => row.what_if.spend_usd),
          ]}
        />
      </Card>
      <Card title="Receipts that would differ" about={has_more && `The first ${count(differences.length)}`}>
        <div class="short">
          <Table<Difference>
            label="Differences"
            rows={differences}
            empty="In the replay, every call went the same way at the same cost."
            columns={[
              {
                title: zoned("Time"),
                cell: (row) => (
                  <ReceiptLink id={row.request_id}>
                    <Time of={row.timestamp} />
                  </ReceiptLink>
                ),
              },
              { title: "As it was", cell: (row) => outcome(row.past) },
              { title: "What if", cell: (row) => outcome(row.what_if) },
              moneyColumn("Cost", (row) => row.past.cost_usd),
              moneyColumn("Would cost", (row) => row.what_if.cost_usd),
            ]}
          />
        </div>
      </Card>
    </>
  );
}

export function WhatIf() {
  const { file, text, edit } = useConfigText();
  const { since, until } = useRange();
  const [report, setReport] = useState<Report & { question: string }>();
  const question = JSON.stringify([text, since, until]);
  // A replay holds one of the gateway's few places for reports until its request ends.
  const running = useRef<AbortController | null>(null);
  useEffect(() => () => running.current?.abort(), []);

  async function replay() {
    setReport(undefined);
    const body = {
      config: text.trim() ? text + (file.data?.fixed_text ?? "") : null,
      since: since && iso(since),
      until: until ? iso(until) : null,
    };
    const { signal } = (running.current = new AbortController());
    setReport({ ...(await ask<Report>("POST", "/admin/what-if", { body, signal })), question });
  }

  return (
    <Page
      title="What if"
      about="Past calls, replayed against another configuration. Nothing is applied or spent."
      actions={<RangePicker />}
    >
      <Card title="The other configuration" about="Left empty, the running one is replayed.">
        <Failure error={file.error} />
        <div class="short" aria-busy={file.loading}>
          <Editor text={text} onText={edit} />
        </div>
        <Form submit="Replay" onSubmit={replay} />
      </Card>
      {report && report.question !== question && (
        <Notice tone="warn">This result is for an earlier text or range. Replay again.</Notice>
      )}
      {report && <Ignored {...report} />}
      {report && <Result {...report} />}
    </Page>
  );
}
