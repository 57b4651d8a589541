// Teams and workspaces: their names, the pages of tenants, and how far a bound admin reaches.
import { useList } from "./hooks";
import type { Nusd } from "./money";
import type { Bounded, Stored } from "./objects";
import { pageUrl } from "./router";
import { may, me } from "./session";

export type Kind = "key" | "team" | "workspace" | "token" | "connection" | "project";

export interface Team extends Stored, Bounded {
  workspace: string;
  users: Bounded;
  alerts: { webhook_url: string | null };
}

export interface Workspace extends Stored, Bounded {
  plan: string;
  residency: string | null;
  retention?: { store_prompts: boolean | null; store_responses: boolean | null };
  users: Bounded & { header: string | null; from_body: boolean };
  tag_budgets: { tag: string; budget: Record<string, Nusd | null> }[];
}

export const titleOf = (object: Stored) => object.display_name ?? object.name ?? object.id;

export const keyUrl = (id: string) => pageUrl("key", { id });
export const teamUrl = (workspace: string, id: string) => pageUrl("team", { workspace, id });
export const personUrl = (workspace: string, user: string, team?: string | null) =>
  pageUrl("person", { workspace, user, team });

/** "Données & IA" becomes donnees-ia. A name without Latin letters or digits gives no id. */
export const idFrom = (name: string) =>
  name
    .normalize("NFKD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .replace(/[^\w.-]+/g, "-")
    .slice(0, 64)
    .replace(/^[.-]+|[.-]+$/g, "");

/** The kind of what binds the admin, or null if nothing does. */
export function boundTo() {
  const bounds = me.value?.bounds;
  return bounds ? (bounds.teams ? "team" : "workspace") : null;
}

/** Whether the admin's bounds let them make, change and delete the objects of this kind that they see. */
export const governs = (kind: Kind) => (boundTo() === "team" ? kind === "key" : kind !== boundTo());

/** Only the configuration can change it. */
export const isDeclared = (object: Stored) => object.declared && !object.built_in;

export const mayChange = (kind: Kind) => may(`PATCH /admin/${kind}s/{id}`) && governs(kind);
export const mayRename = (kind: Kind) => may(`PATCH /admin/${kind}s/{id}`) && kind === boundTo();

export const lookupIn = (teams: Team[], workspaces: Workspace[]) => ({
  team: (id?: string | null) => teams.find((each) => each.id === id),
  workspace: (id?: string | null) => workspaces.find((each) => each.id === id),
});

export type Lookup = ReturnType<typeof lookupIn>;

export function useTenants() {
  const teams = useList<Team>("/admin/teams?limit=1000", Infinity);
  const workspaces = useList<Workspace>("/admin/workspaces?limit=1000", Infinity);
  const { team, workspace } = lookupIn(teams.rows, workspaces.rows);
  return {
    teams,
    workspaces,
    team,
    workspace,
    loading: teams.loading || workspaces.loading,
    teamName: (id: string) => team(id)?.display_name ?? id,
    workspaceName: (id: string) => workspace(id)?.display_name ?? id,
  };
}

export type Tenants = ReturnType<typeof useTenants>;

/** The team of an admin who is bound to only one. */
export const soleTeam = ({ teams: { rows } }: Tenants) =>
  boundTo() === "team" && rows.length === 1 ? rows[0] : undefined;
