// Adding and changing providers and their credentials.
import { useState } from "preact/hooks";
import { FormOpener, Opener } from "../components/actions";
import { Fields, submitting } from "../components/form";
import { Failure, Loaded } from "../components/layout";
import { Table, actionsColumn, textColumn } from "../components/table";
import { ApiError, ask, signIn } from "../lib/api";
import {
  type Change,
  type Config,
  type CredentialEntry,
  type ProviderEntry,
  changesOf,
  providerPath,
  pruned,
  removeProvider,
} from "../lib/config";
import { type Edits, type Field, applyEdits } from "../lib/fields";
import { type List, useGet, useTask } from "../lib/hooks";
import type { JsonObject } from "../lib/json";
import type { Model } from "../lib/objects";
import { me, secret } from "../lib/session";

export interface Service {
  name: string;
  kind: string;
  needs_key: boolean;
  needs_base_url: boolean;
}

export interface Trial {
  ok: boolean;
  error: string | null;
  verified: boolean;
  model: string | null;
  model_count: number;
  base_url: string | null;
}

const API_KEY: Field = {
  path: "api_key",
  label: "API key",
  kind: "secret",
  wide: true,
  hint: "It is stored encrypted, and never shown again.",
};

export const serviceFields = (services: Service[], service?: Service): Field[] => [
  { path: "service", label: "Provider", kind: "select", choices: services.map(({ name }) => name) },
  { ...API_KEY, required: service?.needs_key },
  {
    path: "base_url",
    label: "Base URL",
    required: service?.needs_base_url,
    placeholder: service?.needs_base_url ? "" : "The provider's own",
    wide: true,
  },
];

const allModels = async () => (await ask<List<Model>>("GET", "/admin/models")).data;

function NewProvider({ config, services, onDone }: { config: Config; services: Service[]; onDone: () => void }) {
  const [edits, setEdits] = useState<Edits>({ service: services[0]?.name ?? "", all: "true" });
  const [failed, setFailed] = useState<Edits>();
  const task = useTask();
  const service = services.find(({ name }) => name === edits.service);
  const fields = serviceFields(services, service).toSpliced(1, 0, {
    path: "name",
    label: "Name",
    placeholder: service?.name,
  });
  if (service?.kind === "bedrock") fields.push({ path: "region", label: "AWS region", placeholder: "us-east-1" });
  fields.push({ path: "all", label: "Serve all its models", kind: "flag" });

  async function add() {
    const { name: typed, region, all, ...body } = applyEdits(fields, edits);
    const name = typeof typed === "string" ? typed : (service?.name ?? "");
    if (config.providers.some((each) => each.name === name))
      throw new ApiError(`There is already a provider named ${name}. Choose another name.`, 0, "name");
    const trial = await ask<Trial>("POST", "/admin/setup/test", { body });
    if (!trial.ok && failed !== edits) {
      setFailed(edits);
      throw new Error(trial.error ?? "The test failed.");
    }
    const credentials = body.api_key ? [pruned({ api_key: body.api_key, region })] : [];
    const replacesDemo = me.value?.first_run && config.providers.some((each) => each.name === "demo");
    const changes: Change[] = [
      {
        op: "add",
        path: ["providers"],
        value: pruned({ name, kind: service?.kind, base_url: trial.base_url, credentials }),
      },
    ];
    if (all) changes.push({ op: "add", path: ["models"], value: { id: `${name}/*`, provider: name } });
    if (replacesDemo) changes.push(...removeProvider("demo", config, await allModels()));
    await config.save(`Added ${name}`, changes);
    onDone();
    if (me.value?.first_run) await signIn(secret.value); // Setup leaves the menu
  }

  return (
    <form class="stack" aria-busy={task.busy} onSubmit={submitting(() => task.run(add))}>
      <p class="muted">The gateway first asks the provider for its models, which tests the key and costs nothing.</p>
      <Fields fields={fields} edits={edits} error={task.error} onEdits={setEdits} />
      <Failure error={task.error} />
      <div class="row">
        <button class="primary" aria-disabled={task.busy}>
          {failed === edits ? "Add anyway" : "Test and add"}
        </button>
        <button type="button" onClick={onDone}>
          Cancel
        </button>
      </div>
    </form>
  );
}

export function AddProvider({ config }: { config: Config }) {
  const setup = useGet<{ services: Service[] }>("/admin/setup");
  return (
    <Opener label="Add provider" primary>
      {(close) => (
        <Loaded from={setup}>
          {({ services }) => <NewProvider config={config} services={services} onDone={close} />}
        </Loaded>
      )}
    </Opener>
  );
}

const CREDENTIAL_FIELDS: Field[] = [
  { path: "weight", label: "Weight", kind: "number", placeholder: "1", hint: "0: only when the others fail" },
  { path: "limits.rpm", label: "Requests a minute", kind: "number", placeholder: "No limit" },
  { path: "limits.tpm", label: "Tokens a minute", kind: "number", placeholder: "No limit" },
  { path: "disabled", label: "Disabled", kind: "flag" },
];

const PROVIDER_FIELDS: Field[] = [
  { path: "base_url", label: "Base URL", placeholder: "The provider's own", wide: true },
  { path: "region", label: "Data region", hint: "For workspaces with a residency" },
  { path: "max_concurrency", label: "Max concurrency", kind: "number", placeholder: "No limit" },
  { path: "timeouts.total_ms", label: "Timeout (ms)", kind: "number", placeholder: "600000" },
];

export const credentialName = ({ name }: CredentialEntry) => name ?? "default";

function sourceOf({ api_key, api_key_file, identity }: CredentialEntry) {
  if (identity) return `Tokens of ${identity.source}`;
  return api_key_file ?? (String(api_key).startsWith("${") ? api_key : "Stored, hidden");
}

function Credentials({ config, provider }: { config: Config; provider: ProviderEntry }) {
  const list = [...providerPath(provider.name), "credentials"];
  const credentials = provider.credentials ?? [];

  function actions(credential: CredentialEntry) {
    const name = credentialName(credential);
    const path = [...list, String(credentials.indexOf(credential))];
    const newKey = { ...API_KEY, label: "New API key", placeholder: "Unchanged" };
    const save = (values: JsonObject, { api_key, ...patch }: JsonObject) =>
      config.save(`Saved ${name}`, changesOf(path, values, api_key ? { api_key, ...patch } : patch));
    return (
      <>
        <FormOpener
          label="Edit"
          title={`Edit ${provider.name}/${name}`}
          fields={credential.api_key ? [newKey, ...CREDENTIAL_FIELDS] : CREDENTIAL_FIELDS}
          object={{ ...credential, api_key: null }}
          submit="Save"
          onSubmit={save}
        />
        <FormOpener
          label="Delete"
          title={`Delete ${provider.name}/${name}?`}
          submit="Delete"
          danger
          onSubmit={() => config.save(`Deleted ${name}`, [{ op: "remove", path }])}
        >
          The configuration's history can bring it back.
        </FormOpener>
      </>
    );
  }

  return (
    <>
      <Table<CredentialEntry>
        label="Credentials"
        rows={credentials}
        rowKey={credentialName}
        empty="This provider is called without a key."
        columns={[textColumn("Name", credentialName), textColumn("Key", sourceOf), actionsColumn(actions)]}
      />
      <div class="row">
        <FormOpener
          label="Add credential"
          primary
          fields={[
            { path: "name", label: "Name", required: true },
            { ...API_KEY, required: true },
            ...CREDENTIAL_FIELDS,
          ]}
          submit="Add"
          onSubmit={(values) => config.save("Added the credential", [{ op: "add", path: list, value: pruned(values) }])}
        />
      </div>
    </>
  );
}

export function ProviderActions({ config, provider }: { config: Config; provider: ProviderEntry }) {
  const { name } = provider;
  return (
    <>
      <Opener label="Credentials" title={`Credentials of ${name}`}>
        {() => <Credentials config={config} provider={provider} />}
      </Opener>
      <FormOpener
        label="Edit"
        title={`Edit ${name}`}
        fields={PROVIDER_FIELDS}
        object={provider}
        submit="Save"
        onSubmit={(values, patch) => config.save(`Saved ${name}`, changesOf(providerPath(name), values, patch))}
      />
      <FormOpener
        label="Delete"
        title={`Delete ${name}?`}
        submit="Delete"
        danger
        onSubmit={async () => config.save(`Deleted ${name}`, removeProvider(name, config, await allModels()))}
      >
        Models that have no other provider go with it, even if Routing or a key still names them. The configuration's
        history can bring them back.
      </FormOpener>
    </>
  );
}
