// Buttons that do something, open something, or ask first.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { change, download } from "../lib/api";
import { type Field, fieldText } from "../lib/fields";
import { useTask } from "../lib/hooks";
import { printJson } from "../lib/json";
import { withQuery } from "../lib/router";
import { may } from "../lib/session";
import { Form, type FormProps } from "./form";
import { Card, Dialog, Failure } from "./layout";

interface ButtonProps {
  label: string;
  primary?: boolean;
}

export function Action({ label, primary, run }: ButtonProps & { run: () => unknown }) {
  const task = useTask();
  const [seen, setSeen] = useState<Error>();
  return (
    <>
      <button
        type="button"
        class={primary ? "primary" : undefined}
        aria-busy={task.busy}
        aria-disabled={task.busy}
        onClick={() => task.run(run)}
      >
        {label}
      </button>
      {task.error && task.error !== seen && (
        <Dialog title={`${label} failed`} onClose={() => setSeen(task.error)}>
          <Failure error={task.error} />
        </Dialog>
      )}
    </>
  );
}

interface OpenerProps extends ButtonProps {
  title?: string;
  sheet?: boolean;
  danger?: boolean;
  onClosed?: () => void;
}

export function Opener({
  label,
  primary,
  title = label,
  sheet,
  danger,
  onClosed,
  children,
}: OpenerProps & { children: (close: () => void) => ComponentChildren }) {
  const [open, setOpen] = useState(false);
  const close = () => {
    setOpen(false);
    onClosed?.();
  };
  return (
    <>
      <button type="button" class={primary ? "primary" : danger ? "risky" : undefined} onClick={() => setOpen(true)}>
        {label}
      </button>
      {open && (
        <Dialog title={title} sheet={sheet} onClose={close}>
          {children(close)}
        </Dialog>
      )}
    </>
  );
}

/** A form in a dialog. Without fields it asks for a confirmation. */
export function FormOpener({ children, ...props }: OpenerProps & FormProps & { children?: ComponentChildren }) {
  return (
    <Opener {...props}>
      {(close) => (
        <>
          {children && <div>{children}</div>}
          <Form
            {...props}
            buttons={
              <button type="button" onClick={close}>
                Cancel
              </button>
            }
            onSubmit={async (values, patch) => {
              await props.onSubmit(values, patch);
              close();
            }}
          />
        </>
      )}
    </Opener>
  );
}

export const Delete = ({ name, path }: { name: string; path: string }) => (
  <FormOpener
    label="Delete"
    title={`Delete ${name}?`}
    submit="Delete"
    danger
    onSubmit={() => change(`Deleted ${name}`, "DELETE", path)}
  >
    This cannot be undone.
  </FormOpener>
);

export const ExportCsv = ({ path, name }: { path: string; name: string }) => (
  <Action label="Export CSV" run={() => download(withQuery(path, { format: "csv" }), `${name}.csv`)} />
);

/** A section of the configuration that the admin API can patch. The form starts anew when one of its values changes. */
export function Settings({ path, fields, object }: { path: string; fields: Field[]; object: object }) {
  const allowed = may(`PATCH ${path}`);
  return (
    <Card
      title="Settings"
      about={allowed ? "Settings from the configuration file are locked here." : "Your role may not change these."}
    >
      <Form
        key={printJson(fields.map((field) => fieldText(field, object, {})))}
        fields={fields}
        object={object}
        submit="Save"
        readOnly={!allowed}
        onSubmit={(_, patch) => change("Saved", "PATCH", path, patch)}
      />
    </Card>
  );
}
