// Loading and acting, with the states that a page has to show.
import { type Signal, signal } from "@preact/signals";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, ask, objection, revision } from "./api";
import { withQuery } from "./router";

export interface Resource<T> {
  data?: T;
  error?: Error;
  loading: boolean;
}

export interface List<T> {
  data: T[];
  next_cursor?: string | null;
  unanswered?: string[];
  truncated?: boolean;
}

const loadsUnderWay = signal(0);
/** How many parts of the page show old data, since their refresh has failed. */
export const outdatedParts = signal(0);

function useCountedIn(counter: Signal<number>, counts: boolean) {
  useLayoutEffect(() => {
    if (!counts) return;
    counter.value++;
    return () => void counter.value--;
  }, [counts]);
}

const LOOK_AGAIN_MS = 20;

/** Returns once the page has drawn what a refresh() has asked for. */
export async function untilLoaded() {
  do await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS));
  while (loadsUnderWay.peek());
}

const isGone = (error?: Error) => error instanceof ApiError && [403, 404].includes(error.status);

/** Old data stays during a refresh and when that fails, but never stands under another path. */
function useLoad<T>(
  path: string | null,
  load: (path: string, signal: AbortSignal) => Promise<T>,
  round: number,
): Resource<T> {
  const [state, setState] = useState<{ path: string; stamp: string; data?: T; error?: Error }>();
  const stamp = `${revision.value} ${round}`;
  useEffect(() => {
    if (!path) return;
    const abort = new AbortController();
    const finish = (result: { data?: T; error?: Error }) =>
      abort.signal.aborted ||
      setState((old) => ({
        path,
        stamp,
        data: old?.path === path && !isGone(result.error) ? old.data : undefined,
        ...result,
      }));
    load(path, abort.signal).then(
      (data) => finish({ data }),
      (error: Error) => finish({ error }),
    );
    return () => abort.abort();
  }, [path, stamp]);
  const resource: Resource<T> =
    state?.path === path ? { ...state, loading: state.stamp !== stamp } : { loading: path !== null };
  useCountedIn(loadsUnderWay, resource.loading);
  useCountedIn(outdatedParts, !!resource.error && resource.data !== undefined);
  return resource;
}

/** A null path loads nothing. With `pauseMs` it asks again that long after each answer, and does not count as loading then. */
export function useLoaded<T>(
  path: string | null,
  load: (path: string, signal: AbortSignal) => Promise<T>,
  pauseMs = 0,
): Resource<T> {
  const [round, setRound] = useState(0);
  const resource = useLoad(path, load, round);
  useEffect(() => {
    if (!pauseMs || resource.loading) return;
    const timer = setInterval(() => document.hidden || setRound(round + 1), pauseMs);
    return () => clearInterval(timer);
  }, [pauseMs, resource.loading, round]);
  return { ...resource, loading: resource.loading && !round };
}

/** A `key` is sent in place of the session's secret. */
export const useGet = <T>(path: string | null, pauseMs = 0, key?: string) =>
  useLoaded(path, (target, signal) => ask<T>("GET", target, { signal, key }), pauseMs);

/** All pages of a list. */
export async function allOf<T>(path: string, signal?: AbortSignal, cursor?: string): Promise<T[]> {
  const { data, next_cursor } = await ask<List<T>>("GET", withQuery(path, { cursor }), { signal });
  return next_cursor ? data.concat(await allOf<T>(path, signal, next_cursor)) : data;
}

const IDS_A_REQUEST = 100;

/** The rows of these ids. `path` ends in the parameter that takes them. */
export async function byIds<T>(path: string, ids: string[], signal?: AbortSignal): Promise<T[]> {
  const parts = Map.groupBy(new Set(ids), (_, at) => Math.floor(at / IDS_A_REQUEST));
  return (await Promise.all([...parts.values()].map((part) => allOf<T>(path + part.join(), signal)))).flat();
}

/** Returns a loader of one row. The rows that one render lacks are asked for together. */
export function batched<T extends { id: string }>(path: string) {
  let next: { ids: string[]; rows: Promise<T[]> } | undefined;
  function begin() {
    const ids: string[] = [];
    const rows = Promise.resolve().then(() => {
      next = undefined;
      return byIds<T>(path, ids);
    });
    return { ids, rows };
  }
  return async (id: string) => {
    next ??= begin();
    next.ids.push(id);
    return (await next.rows).find((row) => row.id === id);
  };
}

export interface ListResource<T> extends Resource<List<T>> {
  rows: T[];
  more?: () => void;
}

/** Follows a list's cursor until it has `step` rows, and as many again with each more(). A page may be short or empty. */
export function useList<T>(path: string | null, step = 100): ListResource<T> {
  const [wanted, setWanted] = useState({ path, rows: step });
  const loaded = useRef<{ stamp: string; list: List<T> } | null>(null);
  const rows = wanted.path === path ? wanted.rows : step;

  async function load(target: string, signal: AbortSignal) {
    const stamp = `${revision.peek()} ${target}`;
    let list = loaded.current?.stamp === stamp ? loaded.current.list : await ask<List<T>>("GET", target, { signal });
    while (list.next_cursor && list.data.length < rows) {
      const page = await ask<List<T>>("GET", withQuery(target, { cursor: list.next_cursor }), { signal });
      const unanswered = [...new Set([list, page].flatMap((each) => each.unanswered ?? []))];
      list = { ...list, data: [...list.data, ...page.data], next_cursor: page.next_cursor, unanswered };
    }
    loaded.current = { stamp, list };
    return list;
  }

  const resource = useLoad(path, load, rows);
  const list = resource.data;
  return {
    ...resource,
    rows: list?.data ?? [],
    more: list?.next_cursor ? () => setWanted({ path, rows: list.data.length + step }) : undefined,
  };
}

const TYPING_PAUSE_MS = 200;

/** The text once the typing pauses. */
export function usePaused(text: string): string {
  const [paused, setPaused] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setPaused(text), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return paused;
}

/** Runs one task at a time, so a double click does it once. */
export function useTask() {
  const [state, setState] = useState<{ busy: boolean; error?: Error }>({ busy: false });
  const running = useRef(false);

  async function run(task: () => unknown) {
    if (running.current) return;
    running.current = true;
    setState({ busy: true });
    try {
      await task();
      setState({ busy: false });
    } catch (error) {
      setState({ busy: false, error: error as Error });
    }
    running.current = false;
  }

  // While its user is asked, it is not the task that they wait for.
  return { ...state, busy: state.busy && !objection.value, run: (task: () => unknown) => void run(task) };
}
