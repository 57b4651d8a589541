import { Settings } from "../components/actions";
import { Loaded, Page } from "../components/layout";
import { useGet } from "../lib/hooks";
import { GUARDRAIL_FIELDS } from "../lib/policies";
import { pageUrl } from "../lib/router";

export function Guardrails() {
  const guardrails = useGet<object>("/admin/guardrails");
  return (
    <Page
      title="Guardrails"
      about="What may leave for a provider, and what may come back. Workspaces, keys and endpoints may have their own."
      actions={<a href={pageUrl("receipts", { status: 422 })}>Calls refused with 422</a>}
    >
      <Loaded from={guardrails}>
        {(object) => <Settings path="/admin/guardrails" fields={GUARDRAIL_FIELDS} object={object} />}
      </Loaded>
    </Page>
  );
}
