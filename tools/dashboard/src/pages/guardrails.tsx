import { Settings } from "../components/actions";
import { Loaded, Page } from "../components/layout";
import type { Field } from "../lib/fields";
import { useGet } from "../lib/hooks";
import { pageUrl } from "../lib/router";

const FIELDS: Field[] = [
  { path: "pii_detection_enabled", label: "Search requests for personal data", kind: "flag" },
  { path: "pii_responses", label: "Search answers too", kind: "flag" },
  {
    path: "pii_types",
    label: "Kinds",
    kind: "set",
    choices: ["email", "phone", "ssn", "credit_card", "api_key", "iban", "ip_address", "mac_address"],
  },
  { path: "pii_action", label: "Action on a find", kind: "select", choices: ["redact", "mask", "block", "flag"] },
  { path: "pii_allowed_values", label: "Allowed values", kind: "lines", hint: "One a line, such as *@example.com" },
  { path: "allowed_tools", label: "Allowed tools", kind: "list", placeholder: "All" },
  { path: "languages", label: "Allowed languages", kind: "list", placeholder: "All", hint: "Such as en, de" },
  { path: "max_input_bytes", label: "Largest request (bytes)", kind: "number", placeholder: "No limit" },
  { path: "deny_patterns", label: "Denied patterns", kind: "lines", hint: "One regular expression a line" },
  {
    path: "pii_custom",
    label: "Kinds of your own",
    kind: "json",
    hint: 'Such as [{"name": "staff_id", "pattern": "E[0-9]{6}"}]',
  },
  {
    path: "hooks",
    label: "Hooks",
    kind: "json",
    hint: "Checks of your own, each with url, when, timeout_ms and on_failure",
  },
];

export function Guardrails() {
  const guardrails = useGet<object>("/admin/guardrails");
  return (
    <Page
      title="Guardrails"
      about="What may leave for a provider, and what may come back. Workspaces, keys and endpoints may have their own."
      actions={<a href={pageUrl("receipts", { status: 422 })}>Calls refused with 422</a>}
    >
      <Loaded from={guardrails}>
        {(object) => <Settings path="/admin/guardrails" fields={FIELDS} object={object} />}
      </Loaded>
    </Page>
  );
}
