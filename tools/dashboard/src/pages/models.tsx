import { useState } from "preact/hooks";
import { Opener } from "../components/actions";
import { ChangeReach } from "../components/cluster";
import { Locked } from "../components/editor";
import { Search, searchFinds } from "../components/filters";
import { Form } from "../components/form";
import { Card, Facts, Page } from "../components/layout";
import { ListTable, Table, actionsColumn, moneyColumn, numberColumn, textColumn } from "../components/table";
import { Badge, Named, State } from "../components/values";
import { ask } from "../lib/api";
import { useConfig } from "../lib/config";
import type { Field } from "../lib/fields";
import { compact, price, words } from "../lib/format";
import { useList } from "../lib/hooks";
import type { JsonObject } from "../lib/json";
import type { Nusd } from "../lib/money";
import { type Key, type Model, useChatModels, useKeys } from "../lib/objects";
import { withQuery } from "../lib/router";
import { AddModel, ModelActions } from "./model_forms";

type KeyName = Pick<Key, "name" | "workspace" | "team">;

interface Candidate {
  model: string;
  deployment?: string;
  quality?: number;
  cost_usd?: Nusd | null;
  verdict?: string;
}

interface Plan {
  strategy: string;
  bucket: string | null;
  score: number | null;
  reasons?: { name: string; harder: boolean }[];
  candidates: Candidate[];
  left_aside: Candidate[];
}

function PlanView({ plan }: { plan: Plan }) {
  const planned = plan.candidates.map((each, index) => ({ ...each, verdict: index ? "fallback" : "chosen" }));
  return (
    <>
      <Facts
        of={{
          "Goes to": plan.candidates[0]?.model ?? "Nowhere",
          Strategy: words(plan.strategy),
          Difficulty: plan.score !== null && `${plan.bucket} (${plan.score})`,
          "Harder by": plan.reasons?.flatMap(({ name, harder }) => (harder ? name : [])).join(", "),
          "Easier by": plan.reasons?.flatMap(({ name, harder }) => (harder ? [] : name)).join(", "),
        }}
      />
      <Table<Candidate>
        label="Plan"
        rows={[...planned, ...plan.left_aside]}
        columns={[
          { title: "Model", cell: (each) => <Named name={each.model} detail={each.deployment} /> },
          { title: "Verdict", cell: (each) => each.verdict && <State of={each.verdict} /> },
          numberColumn("Quality", (each) => each.quality),
          moneyColumn("Expected cost", (each) => each.cost_usd),
        ]}
      />
    </>
  );
}

function DryRun() {
  const [plan, setPlan] = useState<Plan>();
  const fields: Field[] = [
    { path: "key", label: "Key", ...useKeys().active, placeholder: "Choose", required: true },
    { path: "model", label: "Model", choices: useChatModels(), placeholder: "auto" },
    { path: "content", label: "Prompt", kind: "prose", required: true },
  ];

  async function explain({ key, model, content }: JsonObject) {
    setPlan(undefined);
    setPlan(
      await ask<Plan>("POST", withQuery("/admin/routing/explain", { key: String(key) }), {
        body: { model: model ?? "auto", messages: [{ role: "user", content }] },
      }),
    );
  }

  return (
    <>
      <p class="muted">The router makes its plan. No provider is called, and nothing is spent.</p>
      <Form trial fields={fields} submit="Show the route" onSubmit={explain} />
      {plan && <PlanView plan={plan} />}
    </>
  );
}

function Access({ model }: { model: Model }) {
  const list = useList<KeyName>(withQuery("/admin/models/keys", { model: model.id }));
  return (
    <ListTable<KeyName>
      label="Keys"
      list={list}
      empty="No key may use this model."
      columns={[
        textColumn("Key", (key) => key.name),
        textColumn("Workspace", (key) => key.workspace),
        textColumn("Team", (key) => key.team),
      ]}
    />
  );
}

/** One wildcard can bring hundreds of models. */
const ownFirst = (models: Model[]) => models.toSorted((a, b) => Number(a.from_wildcard) - Number(b.from_wildcard));

export function Models() {
  const list = useList<Model>("/admin/models");
  const config = useConfig();
  return (
    <Page
      title="Models"
      about="What clients can ask for."
      actions={
        <>
          <Opener label="Where would this prompt go?" sheet>
            {() => <DryRun />}
          </Opener>
          {config.editable && <AddModel config={config} models={list.rows} />}
        </>
      }
    >
      {config.editable && <ChangeReach />}
      <Locked config={config} />
      <Card title="Catalog" about="Prices are for a million tokens." actions={<Search />}>
        <ListTable<Model>
          label="Models"
          list={{ ...list, data: list.data && { ...list.data, data: ownFirst(list.rows) } }}
          rowKey={({ id }) => id}
          filter={(model) => searchFinds(model.id, model.aliases, model.providers, model.capabilities)}
          empty="No model matches."
          columns={[
            {
              title: "Model",
              cell: (model) => (
                <>
                  <Named name={model.id} detail={words(model.capabilities.join(", "))} />
                  {!model.price && <Badge tone="warn">no price, so budgets refuse it</Badge>}
                </>
              ),
              sortBy: ({ id }) => id,
            },
            textColumn("Providers", (model) => model.providers.join(", ")),
            textColumn("Fallbacks", (model) => model.fallback.join(", ")),
            numberColumn("Input", (model) => model.price?.input, price),
            numberColumn("Cached", (model) => model.price?.cached_input, price),
            numberColumn("Output", (model) => model.price?.output, price),
            numberColumn("Context", (model) => model.context_window, compact),
            numberColumn("Max output", (model) => model.max_output_tokens, compact),
            numberColumn("Quality", (model) => (model.quality_known ? model.quality : null)),
            actionsColumn((model) => (
              <>
                <Opener label="Keys" title={`Who may use ${model.id}`}>
                  {() => <Access model={model} />}
                </Opener>
                {config.editable && <ModelActions config={config} models={list.rows} model={model} />}
              </>
            )),
          ]}
        />
      </Card>
    </Page>
  );
}
