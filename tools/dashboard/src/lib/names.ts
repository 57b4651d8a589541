// The names behind the ids of keys, connections and tokens. What one render lacks is asked for in one request.
import { effect, signal } from "@preact/signals";
import { ask, revision } from "./api";
import { me } from "./session";

const IDS_A_REQUEST = 100;

const names = signal(new Map<string, string>());
const asked = new Set<string>();
const wanted: string[] = [];
export const namesLoading = signal(0);

// After a change the old names stay until the new ones have come.
effect(() => {
  void revision.value;
  asked.clear();
  names.value = new Map(me.value ? names.peek() : []);
});

async function load() {
  namesLoading.value++;
  const found: [string, string][] = [];
  while (wanted.length) {
    const path = `/admin/names?ids=${wanted.splice(0, IDS_A_REQUEST).join()}`;
    // Without an answer the ids are shown, and a refresh asks again.
    const answer = await ask<{ data: { id: string; name: string }[] }>("GET", path).catch(() => null);
    for (const { id, name } of answer?.data ?? []) found.push([id, name]);
  }
  names.value = new Map([...names.peek(), ...found]);
  namesLoading.value--;
}

const IDS = /\b(vk|conn|tok)_\w{26}\b/g;

export const isId = (text: string) => text.match(IDS)?.[0] === text;

/** Call it while rendering. It returns any other text as it is, and so an id until its name has come. */
export function nameOf<T extends string | null>(id: T): string | T {
  if (!id || !isId(id)) return id;
  if (!asked.has(id) && wanted.push(id) === 1) queueMicrotask(() => void load());
  asked.add(id);
  return names.value.get(id) ?? id;
}

/** A text with names in place of the ids in it. Call it while rendering. */
export const withNames = (text: string) => text.replace(IDS, (id) => nameOf(id));
