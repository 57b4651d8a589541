import { Form } from "../components/form";
import { Notice, Page } from "../components/layout";
import { signIn } from "../lib/api";
import { signOutReason } from "../lib/session";

export function SignIn() {
  return (
    <div class="card stack sign-in">
      <Page title="Sign in" about="The key is kept for this tab alone.">
        {signOutReason.value && <Notice tone="warn">{signOutReason.value}</Notice>}
        <Form
          fields={[{ path: "key", label: "Master key or admin token", kind: "secret", required: true, wide: true }]}
          submit="Sign in"
          onSubmit={({ key }) => signIn(String(key))}
        />
        <a href="/ui/api">API reference</a>
      </Page>
    </div>
  );
}
