// The keys that a person who has signed in makes for themselves.
import { useState } from "preact/hooks";
import { ask, change } from "../lib/api";
import { DAY_MS, counted, day } from "../lib/format";
import { type List, useGet } from "../lib/hooks";
import { chatModelIds } from "../lib/objects";
import { zoned } from "../lib/zone";
import { Action, FormOpener } from "./actions";
import { Input } from "./form";
import { Revoke } from "./keys";
import { Card, Loaded, Notice } from "./layout";
import { showSecret } from "./new_secrets";
import { Table, actionsColumn, textColumn } from "./table";
import { State, Time } from "./values";

interface OwnKey {
  id: string;
  name: string;
  team: string | null;
  team_chosen: boolean;
  expires_at: string;
}

const WARNING_MS = 3 * DAY_MS;

const leftMs = (key: OwnKey) => Date.parse(key.expires_at) - Date.now();
const create = async (values: object) =>
  (await change<{ secret: string }>("Created your key", "POST", "/v1/me/keys", values)).secret;

async function connectAgent(choice: object) {
  const { sees_models } = await ask<{ sees_models: boolean }>("GET", "/v1/me");
  const models = sees_models
    ? (await ask<List<{ id: string; context_window?: number }>>("GET", "/v1/models")).data
    : [];
  const secret = await create({ name: `agents ${day(Date.now())}`, ...choice });
  showSecret({ kind: "agents", secret, models: chatModelIds(models) });
}

async function newKey(values: object) {
  const note =
    "The gateway cannot show it again. Set TOLLGATE_KEY to it, and take your client's settings from Connect.";
  showSecret({ kind: "plain", title: "Copy your key now", note, secret: await create(values) });
}

function Advice({ of, team }: { of: OwnKey; team: string | null }) {
  if (leftMs(of) <= 0) return null;
  if (!of.team_chosen && of.team !== team)
    return <Notice tone="warn">Your team has changed. Renew the key {of.name} to move it there.</Notice>;
  return leftMs(of) < WARNING_MS ? (
    <Notice tone="warn">The key {of.name} expires soon. Renew it to keep it.</Notice>
  ) : null;
}

const actions = (key: OwnKey) => (
  <>
    {leftMs(key) > 0 && (
      <Action label="Renew" run={() => change(`Renewed ${key.name}`, "POST", `/v1/me/keys/${key.id}/renew`)} />
    )}
    <Revoke name={key.name} path={`/v1/me/keys/${key.id}`} />
  </>
);

/** `team` is that of the person's sign-in, and `teams` are those that they may choose. */
export interface Teams {
  team: string | null;
  teams: string[];
}

/** The field is there only if the person has a choice. `choice` belongs into the body that makes the key. */
export function useTeamChoice({ team, teams }: Teams) {
  const choices = [...new Set([team ?? "No team", ...teams])];
  const [chosen, setChosen] = useState(choices[0] ?? "");
  const hasChoice = choices.length > 1;
  return {
    chosen,
    choice: hasChoice && teams.includes(chosen) ? { team: chosen } : {},
    field: hasChoice && (
      <div class="inline-form">
        <Input field={{ label: "Team that pays", kind: "select", choices }} text={chosen} onText={setChosen} />
      </div>
    ),
  };
}

export function OwnKeys({ max, team, teams }: Teams & { max: number }) {
  const keys = useGet<List<OwnKey>>("/v1/me/keys");
  const { choice, field } = useTeamChoice({ team, teams });
  return (
    <Card
      title="Your keys"
      about={`A key acts as you, under your budgets. Renewing keeps its secret. You may have ${counted(max, "key")}.`}
      actions={
        <>
          <Action primary label="Connect your agent" run={() => connectAgent(choice)} />
          <FormOpener
            label="New key"
            fields={[{ path: "name", label: "Name", required: true, wide: true, placeholder: "laptop" }]}
            submit="Create"
            onSubmit={(values) => newKey({ ...values, ...choice })}
          />
        </>
      }
    >
      {field}
      {keys.data?.data.map((key) => (
        <Advice of={key} team={team} />
      ))}
      <Loaded from={keys}>
        {({ data }) => (
          <Table<OwnKey>
            label="Your keys"
            rows={data}
            rowKey={({ id }) => id}
            empty="You have no key yet. Connect your agent makes one, with the settings for Claude Code, Codex and opencode."
            columns={[
              textColumn("Name", ({ name }) => name),
              data.some((key) => key.team) && textColumn("Team", (key) => key.team),
              { title: "Status", cell: (key) => <State of={leftMs(key) > 0 ? "active" : "expired"} /> },
              { title: zoned("Expires"), cell: ({ expires_at }) => <Time of={expires_at} /> },
              actionsColumn(actions),
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
