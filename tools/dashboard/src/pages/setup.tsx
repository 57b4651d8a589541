import { useEffect, useState } from "preact/hooks";
import { ChangeReach } from "../components/cluster";
import { Fields, Form, editing, submitting } from "../components/form";
import { Card, Failure, Loaded, Notice, Page } from "../components/layout";
import { Code } from "../components/values";
import { ask, change, signIn } from "../lib/api";
import { isAtAws } from "../lib/credentials";
import { asCurl } from "../lib/curl";
import { type Draft, useDraft } from "../lib/drafts";
import { type Edits, applyEdits } from "../lib/fields";
import { count } from "../lib/format";
import { useGet } from "../lib/hooks";
import { clientKey, secret, stored } from "../lib/session";
import { type Service, type Trial, serviceFields } from "./provider_forms";

type Tested = Trial & { body: object };

/** It outlasts a reload, and goes when its user leaves the page. */
const firstCall = stored<{ model: string; key: string }>("first_call");

function useProviderDraft(services: Service[], start: object) {
  const serviceOf = (edits: Edits) => services.find(({ name }) => name === edits.service) ?? services[0];
  return useDraft("provider", (edits) => serviceFields(services, serviceOf(edits)), start);
}

/** The form shows `start` and sends it, so that a key goes only to the provider that its user saw. */
function Provider({ draft, start, onTrial }: { draft: Draft; start: object; onTrial: (trial?: Tested) => void }) {
  const { fields, edits, task } = draft;

  function edit(next: Edits) {
    draft.onEdits(next);
    onTrial();
  }

  async function test() {
    const body = applyEdits(
      fields.filter(({ path }) => edits[path]),
      edits,
      start,
    );
    const trial = await ask<Trial>("POST", "/admin/setup/test", { body });
    if (!trial.ok) throw new Error(trial.error ?? "The test failed.");
    onTrial({ ...trial, body });
  }

  return (
    <form class="stack" aria-busy={task.busy} onSubmit={submitting(() => task.run(test))}>
      <Fields {...editing(draft)} object={start} disabled={task.busy} onEdits={edit} />
      <Failure error={task.error} />
      <div>
        <button class="primary" aria-disabled={task.busy}>
          Test
        </button>
      </div>
    </form>
  );
}

function FirstCall({ of: { model, key } }: { of: { model: string; key: string } }) {
  return (
    <Card title="3. Make the first call" about="This command has a new virtual key, which cannot be shown again.">
      <Code
        text={asCurl("/v1/chat/completions", { model, messages: [{ role: "user", content: "Say hello." }] }, { key })}
      />
      <p>
        <a href="/ui/live">Watch it arrive</a>, <a href="/ui/playground">try the playground</a>, or{" "}
        <a href="/ui/providers">add another provider</a>.
      </p>
    </Card>
  );
}

export function Setup() {
  const setup = useGet<{ first_run: boolean; writable: boolean; reason: string | null; services: Service[] }>(
    "/admin/setup",
  );
  const [trial, setTrial] = useState<Tested>();
  const [saved, setSaved] = useState(false);
  const services = setup.data?.services.filter(({ kind }) => !isAtAws(kind)) ?? [];
  const start = { service: services[0]?.name };
  const draft = useProviderDraft(services, start);
  useEffect(() => () => void (firstCall.value = undefined), []);

  async function save() {
    if (!saved) await ask("POST", "/admin/setup", { body: trial?.body });
    setSaved(true);
    clientKey.value = (
      await change<{ secret: string }>("The provider is set up", "POST", "/admin/keys", { name: "first" })
    ).secret;
    firstCall.value = { model: trial?.model ?? "auto", key: clientKey.value };
    draft.discard();
    await signIn(secret.value);
  }

  return (
    <Page title="Setup" about="Three steps from a provider's key to the first response.">
      <ChangeReach />
      {firstCall.value ? (
        <FirstCall of={firstCall.value} />
      ) : (
        <Loaded from={setup}>
          {({ first_run, writable, reason }) =>
            !first_run ? (
              <Notice>
                This gateway has a provider. Add more on the page <a href="/ui/providers">Providers</a>.
              </Notice>
            ) : (
              <>
                {reason && <Notice tone="warn">{reason}</Notice>}
                <Card
                  title="1. Test a provider's key"
                  about="The test lists the provider's models, which costs nothing."
                >
                  <Provider draft={draft} start={start} onTrial={setTrial} />
                  <small>
                    Add Amazon Bedrock, Vertex AI, or a provider with a cloud identity, on the page{" "}
                    <a href="/ui/providers">Providers</a>.
                  </small>
                </Card>
                {trial && (
                  <Card title="2. Save it">
                    {trial.verified ? (
                      <Notice tone="good">The key works. Models to serve: {count(trial.model_count)}.</Notice>
                    ) : (
                      <Notice tone="warn">
                        This provider lists no models, so only a call will show whether the key works.
                      </Notice>
                    )}
                    <Form submit="Save and create a virtual key" readOnly={!writable} onSubmit={save} />
                  </Card>
                )}
              </>
            )
          }
        </Loaded>
      )}
    </Page>
  );
}
