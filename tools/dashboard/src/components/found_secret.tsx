// Whose a pasted secret is, whether it works, and what stops it.
import type { ComponentChildren } from "preact";
import { useList } from "../lib/hooks";
import type { Secret } from "../lib/key_search";
import type { Key } from "../lib/objects";
import { pageUrl, withQuery } from "../lib/router";
import { may } from "../lib/session";
import type { KeyForm } from "../lib/tenant_fields";
import { keyUrl, personUrl } from "../lib/tenants";
import { Delete } from "./actions";
import { EndReplaced, Revoke, keyActions } from "./keys";
import { Loaded } from "./layout";
import { Banner } from "./refusal";

interface VerdictProps {
  of: Secret;
  what: ComponentChildren;
  action: ComponentChildren;
  children?: ComponentChildren;
}

const Verdict = ({ of: { works, replaced }, what, action, children }: VerdictProps) => (
  <Banner
    tone={works ? "warn" : "plain"}
    title={[`This is ${replaced ? "a replaced" : "the"} secret of `, what]}
    action={<div class="row">{action}</div>}
  >
    {works ? `It ${replaced ? "still " : ""}works.` : "It does not work now."} {children}
  </Banner>
);

function OfKey({ of, form }: { of: Secret; form: KeyForm }) {
  const found = useList<Key>(withQuery("/admin/keys", { search: of.id }));
  const { rotate, revoke } = keyActions(form);
  const verdict = (key: Key) => (
    <Verdict
      of={of}
      what={["the key ", <a href={keyUrl(key.id)}>{key.name}</a>]}
      action={of.replaced ? <EndReplaced of={key} /> : [rotate(key), revoke(key)]}
    >
      The key's page lists the addresses and clients that used it.
    </Verdict>
  );
  return <Loaded from={found}>{({ data }) => data.map(verdict)}</Loaded>;
}

function OfPersonalKey({ of }: { of: Secret }) {
  const { id, name, workspace, user } = of;
  return (
    <Verdict
      of={of}
      what={[
        `the personal key ${name} of `,
        <a href={personUrl(workspace ?? "", user ?? "")}>{of.user_name ?? user}</a>,
      ]}
      action={may("DELETE /admin/personal-keys/{id}") && <Revoke name={name} path={`/admin/personal-keys/${id}`} />}
    >
      <a href={pageUrl("cost", { personal_key: id, by: "address", then: "agent" })}>
        See the addresses and clients that used it
      </a>
    </Verdict>
  );
}

const OfToken = ({ of }: { of: Secret }) => (
  <Verdict
    of={of}
    what={`the admin token ${of.name}`}
    action={may("DELETE /admin/tokens/{id}") && <Delete name={of.name} path={`/admin/tokens/${of.id}`} />}
  >
    The audit log has what it has changed.
  </Verdict>
);

export function FoundSecret({ of, form }: { of: Secret; form: KeyForm }) {
  const View = { key: OfKey, personal_key: OfPersonalKey, admin_token: OfToken }[of.kind];
  return <View of={of} form={form} />;
}
