// The keys that a person who has signed in makes for themselves.
import { useState } from "preact/hooks";
import { change } from "../lib/api";
import { counted } from "../lib/format";
import { type List, useGet } from "../lib/hooks";
import { zoned } from "../lib/zone";
import { FormOpener } from "./actions";
import { Revoke } from "./keys";
import { Card, Dialog, Loaded } from "./layout";
import { Table, actionsColumn, textColumn } from "./table";
import { Code, State, Time } from "./values";

interface OwnKey {
  id: string;
  name: string;
  expires_at: string;
}

export function OwnKeys({ max }: { max: number }) {
  const keys = useGet<List<OwnKey>>("/v1/me/keys");
  const [secret, setSecret] = useState<string>();
  const create = async (values: object) =>
    setSecret((await change<{ secret: string }>("Created your key", "POST", "/v1/me/keys", values)).secret);
  return (
    <Card
      title="Your keys"
      about={`A key acts as you, under your budgets, and outlasts your token. You may have ${counted(max, "key")}.`}
      actions={
        <FormOpener
          label="New key"
          primary
          fields={[{ path: "name", label: "Name", required: true, wide: true, placeholder: "laptop" }]}
          submit="Create"
          onSubmit={create}
        />
      }
    >
      <Loaded from={keys}>
        {({ data }) => (
          <Table<OwnKey>
            label="Your keys"
            rows={data}
            rowKey={({ id }) => id}
            empty="Make a key for each machine or agent that calls for you."
            columns={[
              textColumn("Name", ({ name }) => name),
              {
                title: "Status",
                cell: ({ expires_at }) => <State of={Date.parse(expires_at) > Date.now() ? "active" : "expired"} />,
              },
              { title: zoned("Expires"), cell: ({ expires_at }) => <Time of={expires_at} /> },
              actionsColumn(({ id, name }) => <Revoke name={name} path={`/v1/me/keys/${id}`} />),
            ]}
          />
        )}
      </Loaded>
      {secret && (
        <Dialog title="Copy your key now" onClose={() => setSecret(undefined)}>
          <p>The gateway cannot show it again. Set TOLLGATE_KEY to it, and take your client's settings from Connect.</p>
          <Code text={secret} />
        </Dialog>
      )}
    </Card>
  );
}
