// The frame around every page: the menu, messages, and who may see what.
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Icon } from "./components/icon";
import { Notice, Page } from "./components/layout";
import { ask, toast, warnings } from "./lib/api";
import { leave } from "./lib/oidc";
import { navigate, pageName, pageUrl } from "./lib/router";
import { type Me, holder, me, openRecommendations } from "./lib/session";
import { theme, toggleTheme } from "./lib/theme";
import logo from "./logo.svg";
import { Me as HolderPage } from "./pages/me";
import { SignIn } from "./pages/sign_in";
import { MENU, ROUTES, type Route, SETUP, allowed } from "./routes";
import { Shortcuts } from "./shortcuts";

const needsSetup = () => Boolean(me.value?.first_run) && allowed(SETUP);
/** It stands outside the menu, and is all that a person without a role sees. */
const isHolderPage = () => pageName.value === "me" || holder.value;
const Brand = () => (
  <a class="brand" href={isHolderPage() && !me.value ? "/ui/me" : "/ui/"}>
    <img src={logo} alt="" width="24" height="24" />
    tollgate
  </a>
);

function Sidebar({ user }: { user: Me }) {
  const [open, setOpen] = useState(false);
  const link = ({ name, title }: Route) => (
    <a href={pageUrl(name)} aria-current={name === pageName.value && "page"} onClick={() => setOpen(false)}>
      <Icon name={name} />
      <span>{title}</span>
      {name === "recommendations" && openRecommendations.value > 0 && (
        <span class="badge good">{openRecommendations.value}</span>
      )}
    </a>
  );
  useEffect(() => {
    // Without an answer the menu has no count, and the page itself tells what is wrong.
    ask<{ recommendations: { open: number } }>("GET", "/admin/status").then(
      ({ recommendations }) => (openRecommendations.value = recommendations.open),
      () => (openRecommendations.value = 0),
    );
  }, []);
  return (
    <header class={open ? "sidebar open" : "sidebar"}>
      <a class="skip" href="#content">
        Skip to the content
      </a>
      <div class="top">
        <Brand />
        <Shortcuts />
        <button class="menu" aria-expanded={open} onClick={() => setOpen(!open)}>
          Menu
        </button>
      </div>
      <nav>
        {needsSetup() && link(SETUP)}
        {Object.entries(MENU).map(([group, routes]) => (
          <div role="group" aria-label={group}>
            <small>{group}</small>
            {routes.filter(allowed).map(link)}
          </div>
        ))}
      </nav>
      <div class="account">
        <small>
          {user.name ?? "master key"} · {user.role}
        </small>
        <div class="row">
          <button onClick={toggleTheme}>{theme.value === "dark" ? "Light" : "Dark"}</button>
          <button onClick={leave}>Sign out</button>
        </div>
      </div>
    </header>
  );
}

function Messages() {
  return (
    <div class="messages" aria-live="polite">
      {warnings.value.map((text, index) => (
        <Notice tone="warn">
          {text} <button onClick={() => (warnings.value = warnings.value.toSpliced(index, 1))}>Dismiss</button>
        </Notice>
      ))}
      {toast.value && <p class="toast">{toast.value}</p>}
    </div>
  );
}

function Content({ name }: { name: string }) {
  const [error] = useErrorBoundary(reportError) as [Error | undefined, unknown];
  const route = ROUTES.find((each) => each.name === name);
  if (error) return <Page title="This page failed" about={error.message} />;
  if (isHolderPage()) return <HolderPage />;
  if (route && allowed(route)) return <route.view />;
  if (!me.value) return <SignIn />;
  if (route) return <Page title="Not allowed" about={`The role ${me.value.role} may not call ${route.needs}.`} />;
  return name ? <Page title="No such page" about="Choose one from the menu." /> : null;
}

export function App() {
  const main = useRef<HTMLElement>(null);
  const user = me.value;
  const name = pageName.value;
  const hasMenu = user && !isHolderPage();
  useLayoutEffect(() => {
    if (user && !name) navigate(pageUrl(needsSetup() ? "setup" : "live"), "replaceState");
    (user ? main.current : main.current?.querySelector("input"))?.focus();
    scrollTo(0, 0);
  }, [name, user]);
  return (
    <div class={hasMenu ? "shell" : "lobby"}>
      {hasMenu ? (
        <Sidebar user={user} />
      ) : (
        <header>
          <Brand />
        </header>
      )}
      <main id="content" ref={main} class="stack" tabIndex={-1}>
        <Content key={`${user?.role} ${name}`} name={name} />
        {(user || isHolderPage()) && <Messages />}
      </main>
    </div>
  );
}
