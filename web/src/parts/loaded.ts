// A document of the API for a component: loaded when it appears, and again when one of `keys` changes or `reload` is called.
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';

import { ApiError, get, getAll, getExact } from '../api/api.ts';
import { callMethod, type Parameters } from '../calls/call.ts';
import { jsonText } from '../api/exact_json.ts';
import { session } from '../access/session.ts';

export interface Loaded<T> {
  data: T | null;
  error: unknown;
  reload: () => void;
  /** Like `reload`, but lets a running request finish instead, so that a slow response still arrives. */
  refresh: () => void;
}

/** `id` names what is loaded: data of another id is never returned. With null, nothing is loaded. */
function useLoaded<T>(id: string | null, load: (signal: AbortSignal) => Promise<T>, keys: unknown[]): Loaded<T> {
  const [state, setState] = useState<{ id: string | null; data: T | null; error: unknown }>({ id, data: null, error: null });
  const [times, setTimes] = useState(0);
  const running = useRef<AbortController | null>(null);
  const isLoggedOut = session.value === null;
  useEffect(() => {
    if (id === null || isLoggedOut) return;
    const aborter = new AbortController();
    running.current = aborter;
    load(aborter.signal).then(
      (data) => setState({ id, data, error: null }),
      (error: unknown) => {
        const isGone = error instanceof ApiError && [403, 404].includes(error.problem.status);
        if (!aborter.signal.aborted) setState((before) => ({ id, data: before.id === id && !isGone ? before.data : null, error }));
      },
    ).finally(() => {
      if (running.current === aborter) running.current = null;
    });
    return () => aborter.abort();
  }, [id, times, isLoggedOut, ...keys]);
  const reload = useCallback(() => setTimes((before) => before + 1), []);
  const refresh = useCallback(() => {
    if (!running.current) reload();
  }, []);
  const current = state.id === id;
  return { data: current ? state.data : null, error: current ? state.error : null, reload, refresh };
}

export function useDocument<T>(path: string | null, ...keys: unknown[]): Loaded<T> {
  return useLoaded(path, (signal) => get<T>(path!, { signal }), keys);
}

/** A document whose long integers are bigints, such as a schema with its limits and choices. */
export function useExactDocument<T>(path: string | null): Loaded<T> {
  return useLoaded(path, (signal) => getExact<T>(path!, { signal }), []);
}

/** All pages of a list whose rows are in `member`. */
export function useList<T>(path: string | null, member: keyof T, ...keys: unknown[]): Loaded<T> {
  return useLoaded(path, (signal) => getAll<T>(path!, member, { signal }), keys);
}

/** The result of a method on one node. */
export function useCall<T>(method: string, params: Parameters, node: string): Loaded<T> {
  const load = async (signal: AbortSignal) => {
    const { result, problem } = await callMethod(method, params, node, { signal });
    if (problem) throw new ApiError(problem);
    return result as T;
  };
  return useLoaded(jsonText([method, params, node]), load, []);
}

/** Calls `act` again and again while the page is seen. */
export function useEvery(milliseconds: number, act: () => void): void {
  useEffect(() => {
    const timer = setInterval(() => !document.hidden && act(), milliseconds);
    return () => clearInterval(timer);
  }, [milliseconds, act]);
}

const typingPause = 400;

/** Follows `text` once it has stopped changing, so that typing does not send a request for every key. */
export function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), typingPause);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}
