// Who is signed in. The admin secret lasts as long as the tab, and a client key only until the page is loaded again.
import { batch, effect, signal } from "@preact/signals";

export interface Me {
  name: string | null;
  role: string;
  bounds: { teams?: string[]; workspaces?: string[] } | null;
  version: string;
  node: string;
  first_run: boolean;
  single_tenant: boolean;
  client_listener: { port: number; tls: boolean; same_origin: boolean };
  may: string[];
}

const STORED_SECRET = "tollgate.secret";

export const secret = signal(sessionStorage.getItem(STORED_SECRET) ?? "");
export const me = signal<Me>();
/** The secret has no admin role, but it is accepted as a client's. */
export const holder = signal(false);
export const clientKey = signal("");
export const signOutReason = signal("");
/** For the menu: as the gateway last counted them, or as their page has just listed them. */
export const openRecommendations = signal(0);

effect(() =>
  secret.value ? sessionStorage.setItem(STORED_SECRET, secret.value) : sessionStorage.removeItem(STORED_SECRET),
);

/** A value that lasts as long as the tab. `storable` chooses the part that outlasts a reload. */
export function stored<T>(name: string, storable = (value: T): T | undefined => value) {
  const key = `tollgate.${name}`;
  const value = signal((JSON.parse(sessionStorage.getItem(key) ?? "null") ?? undefined) as T | undefined);
  value.subscribe((now) => {
    const part = now && storable(now);
    if (part) sessionStorage.setItem(key, JSON.stringify(part));
    else sessionStorage.removeItem(key);
  });
  return value;
}

/** Takes a route as docs/reference/api.md writes it: "PATCH /admin/keys/{id}". */
export const may = (route: string) => me.value?.may.includes(route) ?? false;

export function signOut(reason = "") {
  batch(() => {
    secret.value = clientKey.value = "";
    me.value = undefined;
    holder.value = false;
    signOutReason.value = reason;
  });
}

export function clientOrigin(): string {
  const listener = me.value?.client_listener;
  if (!listener || listener.same_origin) return location.origin;
  return `${listener.tls ? "https" : "http"}://${location.hostname}:${listener.port}`;
}
