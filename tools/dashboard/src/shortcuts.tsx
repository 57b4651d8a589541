// Keys that work on every page, and the dialog that lists them.
import { useLayoutEffect, useState } from "preact/hooks";
import { Dialog, Facts } from "./components/layout";
import { refresh } from "./lib/api";
import { navigate, pageUrl } from "./lib/router";
import { toggleTheme } from "./lib/theme";
import { ROUTES, allowed } from "./routes";

type Shortcut = [keys: string, title: string, run: () => void];

function listen(shortcuts: Shortcut[]) {
  let prefix = "";
  function onKey(event: KeyboardEvent) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (document.querySelector("dialog, :is(input, select, textarea):focus")) return;
    const pressed = prefix + event.key;
    prefix = pressed === "g" ? "g " : "";
    const [, , run] = shortcuts.find(([keys]) => keys === pressed) ?? [];
    if (!run) return;
    event.preventDefault();
    run();
  }
  addEventListener("keydown", onKey);
  return () => removeEventListener("keydown", onKey);
}

export function Shortcuts() {
  const [open, setOpen] = useState(false);
  const shortcuts: Shortcut[] = [
    ["/", "Search or filter", () => document.querySelector<HTMLElement>("input[type=search], .filters input")?.focus()],
    ["r", "Refresh", refresh],
    ["t", "Light or dark", toggleTheme],
    ["?", "This list", () => setOpen(true)],
    ...ROUTES.filter((route) => route.key && allowed(route)).map(({ key, title, name }): Shortcut => [
      `g ${key}`,
      title,
      () => navigate(pageUrl(name)),
    ]),
  ];
  useLayoutEffect(() => listen(shortcuts), []);
  return (
    <>
      <button class="quiet" aria-label="Keyboard shortcuts" onClick={() => setOpen(true)}>
        ?
      </button>
      {open && (
        <Dialog title="Keyboard shortcuts" onClose={() => setOpen(false)}>
          <Facts of={Object.fromEntries(shortcuts.map(([keys, title]) => [title, <kbd>{keys}</kbd>]))} />
        </Dialog>
      )}
    </>
  );
}
