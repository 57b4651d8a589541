import "uplot/dist/uPlot.min.css";
import "./styles/base.css";
import "./styles/layout.css";
import "./styles/controls.css";
import "./styles/data.css";
import "./styles/charts.css";
import "./styles/overview.css";
import "./styles/tenants.css";
import "./lib/direction";
import { render } from "preact";
import { App } from "./app";
import { signIn, toast } from "./lib/api";
import { reloadLoses } from "./lib/drafts";
import { browserKeepsDigits } from "./lib/json";
import { freshSecret, returnFromIssuer } from "./lib/oidc";
import { followLink, navigate, pageName, param } from "./lib/router";
import { holder, signOut } from "./lib/session";

const root = document.getElementById("app") as HTMLElement;

async function resumeSession() {
  const bearer = (await returnFromIssuer()) ?? (await freshSecret());
  if (bearer) await signIn(bearer);
  if (holder.value ? pageName.value !== "me" : param("state") === "me") navigate("/ui/me", "replaceState");
}

/** The second click of a double click would hit whatever the first has put under the pointer, and so would a held key. */
function ignoreRepeat(event: MouseEvent | KeyboardEvent) {
  const isHeld = "repeat" in event && event.repeat && event.key === "Enter";
  if (event.detail < 2 && (!isHeld || event.target instanceof HTMLTextAreaElement)) return;
  event.preventDefault();
  event.stopPropagation();
}

if (browserKeepsDigits) {
  await resumeSession().catch((error: Error) => signOut(error.message));
  for (const input of ["click", "keydown"] as const) addEventListener(input, ignoreRepeat, { capture: true });
  addEventListener("beforeunload", (event) => reloadLoses() && event.preventDefault());
  addEventListener("click", followLink);
  for (const input of ["pointerdown", "keydown"]) addEventListener(input, () => (toast.value = ""));
  render(<App />, root);
} else {
  root.textContent = "The dashboard needs Chrome 123, Firefox 135, Safari 18.4 or a later browser.";
}
