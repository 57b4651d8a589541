import { Action } from "../components/actions";
import { Form } from "../components/form";
import { Notice, Page } from "../components/layout";
import { signIn } from "../lib/api";
import { type List, useGet } from "../lib/hooks";
import { type Issuer, visitIssuer } from "../lib/oidc";
import { signOutReason } from "../lib/session";

/** Each leads back to the page where it was clicked. */
export function IssuerButtons() {
  const issuers = useGet<List<Issuer>>("/admin/issuers").data?.data ?? [];
  return (
    <>
      {issuers.map((issuer) => (
        <Action primary label={`Sign in with ${new URL(issuer.issuer).host}`} run={() => visitIssuer(issuer)} />
      ))}
    </>
  );
}

export function SignIn() {
  return (
    <div class="card stack sign-in">
      <Page title="Sign in" about="You stay signed in for this tab alone.">
        {signOutReason.value && <Notice tone="warn">{signOutReason.value}</Notice>}
        <IssuerButtons />
        <Form
          fields={[{ path: "key", label: "Master key or admin token", kind: "secret", required: true, wide: true }]}
          submit="Sign in"
          onSubmit={({ key }) => signIn(String(key))}
        />
        <small>
          The master key is <code>admin.master_key</code> in the configuration file, which often names the variable{" "}
          <code>TOLLGATE_MASTER_KEY</code>. A gateway that started without a file has it in{" "}
          <code>tollgate-data/master.key</code>.
        </small>
        <div class="row">
          <a href="/ui/me">Your usage</a>
          <a href="/ui/api">API reference</a>
        </div>
      </Page>
    </div>
  );
}
