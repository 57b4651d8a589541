import { useState } from "preact/hooks";
import { Settings } from "../components/actions";
import { RangePicker } from "../components/filters";
import { Form } from "../components/form";
import { Card, Loaded, Notice, Page } from "../components/layout";
import { Table, numberColumn } from "../components/table";
import { Badge, Named } from "../components/values";
import { ask } from "../lib/api";
import type { Field } from "../lib/fields";
import { count, counted, sentence, sum, words } from "../lib/format";
import { type List, useGet } from "../lib/hooks";
import { useKeys } from "../lib/objects";
import { GUARDRAIL_FIELDS } from "../lib/policies";
import { useRange } from "../lib/ranges";
import { pageUrl, params, withQuery } from "../lib/router";
import { may } from "../lib/session";

/** Its name is "blocked:" and a cause, or else the kinds that were found, with commas between. */
interface Group {
  name: string | null;
  requests: number;
}

interface Trial {
  text: string | null;
  blocked: { kind: string; rule: string | null; message: string } | null;
  found: { kind: string; count: number }[];
  hooks_skipped: boolean;
}

interface Checks {
  kind: string;
  allow: number;
  replace: number;
  deny: number;
  failed: number;
  characters: number;
  mean_latency_ms: number | null;
}

const SERVICES: Record<string, string> = {
  tollgate: "Your own hooks",
  bedrock: "Bedrock Guardrails",
  azure: "Azure Content Safety",
  model_armor: "Model Armor",
  openai: "OpenAI moderations",
  presidio: "Presidio",
};
const GROUPS_MAX = 65_536; // as many as the gateway forms
const BLOCKED = "blocked:";
const LABELS: Record<string, string> = {
  ssn: "Social security number",
  api_key: "API key or password",
  iban: "IBAN",
  ip_address: "IP address",
  mac_address: "MAC address",
  deny_patterns: "Denied pattern",
  allowed_tools: "Tool",
  max_input_bytes: "Size",
  languages: "Language",
  hooks: "Hook",
  flagged: "Would be denied by a hook",
};

/** Takes a kind, or a rule such as key.guardrails.deny_patterns[0]. */
function labelOf(cause: string) {
  const [, owner, name = cause, index] = /^(?:(\w+)\.)?guardrails\.(\w+)(?:\[(\d+)\])?$/.exec(cause) ?? [];
  return [LABELS[name] ?? sentence(name), index && Number(index) + 1, owner && `of the ${owner}`]
    .filter(Boolean)
    .join(" ");
}

function Counts({ title, about, groups }: { title: string; about: string; groups: Group[] }) {
  const names = (group: Group) => group.name?.split(",") ?? [];
  const requestsOf = (name: string) => sum(groups, (group) => (names(group).includes(name) ? group.requests : 0));
  const rows = [...new Set(groups.flatMap(names))].map((name) => ({ name, requests: requestsOf(name) }));

  function link({ name }: { name: string }) {
    const cause = name.replace(BLOCKED, "");
    const href = pageUrl("receipts", { guardrail: name, ...params(["range", "since", "until"]) });
    return <Named name={<a href={href}>{labelOf(cause)}</a>} detail={cause.includes(".") && cause} />;
  }

  const total = sum(groups, ({ requests }) => requests);
  return (
    <Card title={title} about={`${counted(total, "request")} ${about}`}>
      <Table<(typeof rows)[number]>
        label={title}
        rows={rows.toSorted((a, b) => b.requests - a.requests)}
        empty="None in this range."
        columns={[{ title: "Cause", cell: link }, numberColumn("Requests", (row) => row.requests)]}
      />
    </Card>
  );
}

function Findings() {
  const groups = useGet<List<Group>>(
    withQuery("/admin/spend/breakdown", { by: "guardrail", limit: GROUPS_MAX, ...useRange() }),
  );
  const those = (data: Group[], blocked: boolean) => data.filter(({ name }) => name?.startsWith(BLOCKED) === blocked);
  return (
    <Loaded from={groups}>
      {({ data }) => (
        <div class="columns">
          <Counts
            title="Masked, redacted or flagged"
            about="had personal data, or a flag."
            groups={those(data, false)}
          />
          <Counts title="Blocked" about="did not pass." groups={those(data, true)} />
        </div>
      )}
    </Loaded>
  );
}

function Services() {
  const checks = useGet<List<Checks>>("/admin/guardrails/checks");
  return (
    <Loaded from={checks}>
      {({ data }) => (
        <Card title="Services and hooks" about="Their checks on this node since its start, whatever the range.">
          <Table<Checks>
            label="Services and hooks"
            rows={data.filter((row) => row.allow + row.replace + row.deny + row.failed > 0)}
            empty="None has been asked."
            columns={[
              { title: "Service", cell: (row) => SERVICES[row.kind] ?? row.kind },
              numberColumn("Allowed", (row) => row.allow),
              numberColumn("Replaced", (row) => row.replace),
              numberColumn("Denied", (row) => row.deny),
              numberColumn("Failed", (row) => row.failed),
              numberColumn("Mean latency (ms)", (row) => Math.round(row.mean_latency_ms ?? 0)),
              numberColumn("Characters sent", (row) => row.characters),
            ]}
          />
        </Card>
      )}
    </Loaded>
  );
}

function Verdict({ text, blocked, found, hooks_skipped, asked }: Trial & { asked: unknown }) {
  const changed = text !== asked;
  return (
    <>
      {blocked ? (
        <Notice tone="warn">
          <b>Blocked: {labelOf(blocked.rule ?? blocked.kind)}.</b> The client would be told: {blocked.message}
        </Notice>
      ) : (
        <Notice tone="good">{changed ? "It passes, and the provider would get this:" : "It passes unchanged."}</Notice>
      )}
      {!blocked && changed && <p class="answer">{text}</p>}
      {!blocked && found.length > 0 && (
        <div class="badges">
          {found.map((each) => (
            <Badge>{`${count(each.count)} × ${words(each.kind)}`}</Badge>
          ))}
        </div>
      )}
      {!blocked && hooks_skipped && <p class="muted">A real request would also have to pass the hooks.</p>}
    </>
  );
}

function TryText() {
  const [trial, setTrial] = useState<Trial & { asked: unknown }>();
  const fields: Field[] = [
    { path: "text", label: "Text", kind: "prose", required: true, placeholder: "Write to ann@example.org." },
    { path: "key", label: "As the key", ...useKeys().active, placeholder: "None" },
  ];

  async function run(body: { text?: unknown }) {
    setTrial(undefined);
    setTrial({ ...(await ask<Trial>("POST", "/admin/guardrails/test", { body })), asked: body.text });
  }

  return (
    <Card
      title="Try a text"
      about="The saved settings judge it, with those of a key and its workspace. It is not stored or sent anywhere."
    >
      <Form trial fields={fields} submit="Try" onSubmit={run} />
      {trial && <Verdict {...trial} />}
    </Card>
  );
}

export function Guardrails() {
  const guardrails = useGet<object>("/admin/guardrails");
  const seesCounts = may("GET /admin/spend/breakdown");
  return (
    <Page
      title="Guardrails"
      about="What may leave for a provider, and what may come back. Workspaces, keys and endpoints may have their own."
      actions={seesCounts && <RangePicker />}
    >
      {seesCounts && <Findings />}
      {may("GET /admin/guardrails/checks") && <Services />}
      {may("POST /admin/guardrails/test") && <TryText />}
      <Loaded from={guardrails}>
        {(object) => <Settings path="/admin/guardrails" fields={GUARDRAIL_FIELDS} object={object} />}
      </Loaded>
    </Page>
  );
}
