// The search of the page Keys. Any text may be a secret, since the configuration can declare one of any form.
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { useLayoutEffect, useState } from "preact/hooks";
import { ApiError, ask } from "./api";
import { useList, useLoaded, usePaused } from "./hooks";
import { isId } from "./names";
import type { Key } from "./objects";
import { unwrapped } from "./resolve";
import { type Query, navigate, param, urlWith, withQuery } from "./router";

/** The gateway itself shows this much of a secret. No more of a text reaches the address or a request. */
const OPEN_CHARACTERS = 12;
/** A search shows its result once it has this many keys, or has seen all. */
const FOUND_ROWS = 20;
const PAGE_ROWS = 200;

export interface Secret {
  kind: "key" | "personal_key" | "admin_token";
  id: string;
  name: string;
  workspace: string | null;
  user: string | null; // whose key it is
  user_name?: string | null;
  works: boolean;
  replaced?: boolean;
}

const isOpen = (text: string) => text.length <= OPEN_CHARACTERS || isId(text);

/** A declared secret may itself look like one with quotes or a name around it, so the whole text is tried too. */
async function lookUp(hashes: string, signal: AbortSignal): Promise<Secret | null> {
  const [secret_sha256, other] = hashes.split(" ");
  try {
    return await ask<Secret>("POST", "/admin/keys/lookup", { body: { secret_sha256 }, signal });
  } catch (error) {
    if (error instanceof ApiError && error.code === "secret_not_found") return other ? lookUp(other, signal) : null;
    throw error;
  }
}

// A browser offers its own SHA-256 only to pages that came over https or from localhost.
const hashOf = (text: string) => bytesToHex(sha256(utf8ToBytes(text)));

/** Its data is null if the text is no secret that the admin may know of. */
const useSecret = (text: string) =>
  useLoaded(text ? [...new Set([unwrapped(text), text.trim()])].map(hashOf).join(" ") : null, lookUp);

/** The field's text. A long one stays in this page. */
function useText() {
  const [kept, setKept] = useState("");
  useLayoutEffect(() => void (param("q") && setKept("")), [param("q")]);
  function onText(text: string) {
    setKept(isOpen(text) ? "" : text);
    navigate(urlWith({ q: isOpen(text) ? text : null }), "replaceState");
  }
  return { text: kept || param("q"), onText };
}

/** A long text is looked up by its hash first. If that finds nothing, the page filters the keys that fit its start. */
export function useKeysFound(filters: Query) {
  const field = useText();
  const paused = usePaused(field.text);
  const text = unwrapped(paused);
  const isLong = !isOpen(text);
  const long = useSecret(isLong ? paused : "");
  const isName = !isLong || long.data === null;
  const search = isLong ? text.slice(0, OPEN_CHARACTERS) : text;
  const named = useList<Key>(
    isName ? withQuery("/admin/keys", { ...filters, search, limit: PAGE_ROWS }) : null,
    isLong ? Infinity : search ? FOUND_ROWS : PAGE_ROWS,
  );
  const short = useSecret(!isLong && named.data && !named.rows.length && text ? paused : "");
  const fits = ({ id, name, user }: Key) =>
    !isLong || id.startsWith(text) || [name, user].some((each) => each?.toLowerCase().includes(text.toLowerCase()));
  const rows = named.rows.filter(fits).sort((a, b) => Number(a.status === "revoked") - Number(b.status === "revoked"));
  const loading = paused !== field.text || [long, named, short].some((each) => each.loading);
  const error = long.error ?? named.error ?? short.error;
  const list = { ...named, rows, data: named.data && { ...named.data, data: rows }, loading, error };
  return { field, list, secret: long.data ?? short.data };
}
