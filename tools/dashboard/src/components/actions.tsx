// Buttons that do something, open something, or ask first.
import type { ComponentChildren } from "preact";
import { useId, useState } from "preact/hooks";
import { download } from "../lib/api";
import type { Field } from "../lib/fields";
import { useGet, useTask } from "../lib/hooks";
import { withQuery } from "../lib/router";
import { may } from "../lib/session";
import { remove, update } from "../lib/writes";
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
            onCancel={close}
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

/** A menu for what cannot be undone, which keeps it from the buttons of every day. */
export function More({ children }: { children: ComponentChildren }) {
  const id = useId();
  function place({ currentTarget: button }: { currentTarget: HTMLElement }) {
    const { bottom, right } = button.getBoundingClientRect();
    Object.assign(document.getElementById(id)?.style ?? {}, {
      top: `${bottom + scrollY}px`,
      right: `${document.documentElement.clientWidth - right - scrollX}px`,
    });
  }
  return (
    <>
      <button type="button" aria-label="More" popovertarget={id} onClick={place}>
        ⋯
      </button>
      <div id={id} class="more" popover="auto">
        {children}
      </div>
    </>
  );
}

/** `seen` is the object as the page shows it. */
export const Delete = ({ name, path, seen }: { name: string; path: string; seen?: object }) => (
  <FormOpener
    label="Delete"
    title={`Delete ${name}?`}
    submit="Delete"
    danger
    onSubmit={() => remove(`Deleted ${name}`, path, seen)}
  >
    This cannot be undone.
  </FormOpener>
);

export const ExportCsv = ({ path, name }: { path: string; name: string }) => (
  <Action label="Export CSV" run={() => download(withQuery(path, { format: "csv" }), `${name}.csv`)} />
);

/** A section of the configuration that the admin API can patch. */
export function Settings({ path, fields, object }: { path: string; fields: Field[]; object: object }) {
  const allowed = may(`PATCH ${path}`);
  const status = useGet<{ settings_from?: Record<string, string[] | undefined> }>(allowed ? "/admin/status" : null);
  const { file = [], setup = [], cluster = [] } = status.data?.settings_from ?? {};
  const written = [...file, ...setup, ...cluster];
  const isLocked = (field: Field) => written.includes(`${path.replace("/admin/", "")}.${field.path}`);
  return (
    <Card
      title="Settings"
      about={allowed ? "Settings from the configuration file are locked here." : "Your role may not change these."}
    >
      <div aria-busy={status.loading} hidden />
      <Form
        fields={fields.map((field) => ({ ...field, locked: isLocked(field) }))}
        object={object}
        submit="Save"
        readOnly={!allowed}
        onSubmit={(_, patch) => update("Saved", path, object, patch)}
      />
    </Card>
  );
}
