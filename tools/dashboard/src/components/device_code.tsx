// The page on which a person confirms the code that their agent shows. Only a click confirms it.
import { useState } from "preact/hooks";
import { ask } from "../lib/api";
import { useGet } from "../lib/hooks";
import { setParams } from "../lib/router";
import { Action } from "./actions";
import { Form } from "./form";
import { Facts, Failure, Notice, Page } from "./layout";
import { type Teams, useTeamChoice } from "./own_keys";

interface Asker {
  user_code: string;
  surface: string | null;
  user_agent: string | null;
  address: string;
  same_address: boolean;
  replaces: string | null;
}

const AGENTS = new Map([
  ["claude_code", "Claude Code"],
  ["opencode", "opencode"],
]);

function Question({ path, asker, name, ...teams }: Teams & { path: string; asker: Asker; name: string }) {
  const { chosen, choice, field } = useTeamChoice(teams);
  const [outcome, setOutcome] = useState("");
  const decide = (method: string, body: object | undefined, text: string) => () =>
    ask(method, path, { body }).then(() => setOutcome(text));
  if (outcome) return <Notice>{outcome}</Notice>;
  return (
    <>
      <Facts
        of={{
          Code: <code>{asker.user_code}</code>,
          "It calls itself": [AGENTS.get(asker.surface ?? "") ?? asker.surface, asker.user_agent]
            .filter(Boolean)
            .join(" · "),
          "It asked from": asker.address,
        }}
      />
      <p>
        It gets a key of <strong>{name}</strong>. Its team: <strong>{chosen}</strong>.
      </p>
      {field}
      {!asker.same_address && <Notice tone="warn">That is not the address of this browser.</Notice>}
      {asker.replaces && <Notice tone="warn">You are at your limit, so this revokes your key {asker.replaces}.</Notice>}
      <p>
        Confirm only if you have just begun this sign-in yourself, and your agent shows this code. Whoever has sent you
        this link would act as you, and spend your budget.
      </p>
      <div class="row">
        <Action primary label="Confirm" run={decide("POST", choice, "Your agent is signed in. Go back to it.")} />
        <Action label="Deny" run={decide("DELETE", undefined, "You have denied this sign-in.")} />
      </div>
    </>
  );
}

/** `code` is empty if the person has yet to type it. */
export function DeviceCode({ code, ...person }: Teams & { code: string; name: string }) {
  // A code has only letters, and nothing else of a link may reach the path.
  const path = `/v1/me/device-codes/${code.replace(/[^a-z]/gi, "") || "-"}`;
  const { data, error, loading } = useGet<Asker>(code ? path : null);
  return (
    <div class="card stack sign-in" aria-busy={loading}>
      <Page title="Sign in your agent" actions={<a href="/ui/me">Your usage</a>}>
        <div class="stack">
          {!data && <Failure error={error} />}
          {data && <Question path={path} asker={data} {...person} />}
          {!data && !loading && (
            <Form
              fields={[{ path: "user_code", label: "The code that your agent shows", required: true, wide: true }]}
              submit="Continue"
              onSubmit={({ user_code }) => setParams({ user_code: String(user_code) })}
            />
          )}
        </div>
      </Page>
    </div>
  );
}
