// The pages, in the order of the menu.
import type { FunctionComponent } from "preact";
import { may } from "./lib/session";
import { Audit } from "./pages/audit";
import { Balances } from "./pages/balances";
import { Budgets } from "./pages/budgets";
import { Cache } from "./pages/cache";
import { Cluster } from "./pages/cluster";
import { Configuration } from "./pages/configuration";
import { Cost } from "./pages/cost";
import { Endpoints } from "./pages/endpoints";
import { Guardrails } from "./pages/guardrails";
import { Keys } from "./pages/keys";
import { Latency } from "./pages/latency";
import { Live } from "./pages/live";
import { Models } from "./pages/models";
import { Playground } from "./pages/playground";
import { HttpProjects, McpProjects } from "./pages/projects";
import { Providers } from "./pages/providers";
import { Receipts } from "./pages/receipts";
import { Recommendations } from "./pages/recommendations";
import { Reference } from "./pages/reference";
import { Routing } from "./pages/routing";
import { Runs } from "./pages/runs";
import { Setup } from "./pages/setup";
import { Teams } from "./pages/teams";
import { Tokens } from "./pages/tokens";
import { WhatIf } from "./pages/what_if";
import { Workspaces } from "./pages/workspaces";

export interface Route {
  name: string; // in the path, and of its icon
  title: string;
  view: FunctionComponent;
  key?: string; // pressed after g
  needs?: string; // a route of the admin API; without one the page needs no sign-in
}

export const SETUP: Route = { name: "setup", title: "Setup", view: Setup, needs: "POST /admin/setup" };

export const MENU: Record<string, Route[]> = {
  Observe: [
    { name: "live", title: "Live", view: Live, key: "l", needs: "GET /admin/live" },
    { name: "receipts", title: "Requests", view: Receipts, key: "r", needs: "GET /admin/receipts" },
    { name: "runs", title: "Runs", view: Runs, key: "j", needs: "GET /admin/receipts" },
    { name: "latency", title: "Latency", view: Latency, key: "v", needs: "GET /admin/receipts/latency" },
    { name: "cost", title: "Cost", view: Cost, key: "c", needs: "GET /admin/spend/breakdown" },
    {
      name: "recommendations",
      title: "Recommendations",
      view: Recommendations,
      key: "n",
      needs: "GET /admin/recommendations",
    },
    { name: "what-if", title: "What if", view: WhatIf, key: "i", needs: "POST /admin/what-if" },
  ],
  Route: [
    { name: "providers", title: "Providers", view: Providers, key: "p", needs: "GET /admin/deployments" },
    { name: "models", title: "Models", view: Models, key: "m", needs: "GET /admin/models" },
    { name: "routing", title: "Routing", view: Routing, key: "q", needs: "GET /admin/routing" },
    { name: "endpoints", title: "Endpoints", view: Endpoints, key: "e", needs: "GET /admin/projects" },
    { name: "mcp", title: "MCP servers", view: McpProjects, key: "x", needs: "GET /admin/projects" },
    { name: "http", title: "HTTP APIs", view: HttpProjects, key: "z", needs: "GET /admin/projects" },
    { name: "cache", title: "Cache", view: Cache, key: "h", needs: "GET /admin/cache" },
    { name: "guardrails", title: "Guardrails", view: Guardrails, key: "g", needs: "GET /admin/guardrails" },
    { name: "playground", title: "Playground", view: Playground, key: "y", needs: "GET /admin/models" },
  ],
  Tenants: [
    { name: "keys", title: "Keys", view: Keys, key: "k", needs: "GET /admin/keys" },
    { name: "teams", title: "Teams", view: Teams, key: "t", needs: "GET /admin/teams" },
    { name: "workspaces", title: "Workspaces", view: Workspaces, key: "w", needs: "GET /admin/workspaces" },
    { name: "budgets", title: "Budgets", view: Budgets, key: "b", needs: "GET /admin/budgets" },
    { name: "balances", title: "Balances", view: Balances, key: "s", needs: "GET /admin/workspaces/{id}/balance" },
  ],
  Operate: [
    { name: "configuration", title: "Configuration", view: Configuration, key: "f", needs: "GET /admin/config" },
    { name: "cluster", title: "Cluster", view: Cluster, key: "u", needs: "GET /admin/cluster" },
    { name: "tokens", title: "Admin tokens", view: Tokens, key: "o", needs: "GET /admin/tokens" },
    { name: "audit", title: "Audit", view: Audit, key: "a", needs: "GET /admin/audit" },
    { name: "api", title: "API reference", view: Reference, key: "d" },
  ],
};

export const ROUTES = [SETUP, ...Object.values(MENU).flat()];

export const allowed = ({ needs }: Route) => !needs || may(needs);
