// Keeps a watch open while the page is visible. A browser opens only six HTTP/1.1 connections to a member for all of
// its tabs, so the watches of hidden tabs would block the requests of the visible one.
import { errorText } from "../error-text.ts";
import { CallError } from "../member-calls.ts";

const RETRY_MS = 2000;

/** Runs `watch` repeatedly, one attempt at a time, and reports why each attempt ended. Returns a function that stops. */
export function keepWatching(
  watch: (signal: AbortSignal) => Promise<void>,
  interrupted: (reason: string) => void,
): () => void {
  let controller = new AbortController();
  let timer = 0;
  const attempt = async ({ signal }: AbortController): Promise<void> => {
    const reason = await watch(signal).then(
      () => "the member has closed the connection",
      (error: unknown) => (error instanceof CallError ? errorText(error.message) : "the connection was lost"),
    );
    if (signal.aborted) return;
    interrupted(reason);
    timer = window.setTimeout(restart, RETRY_MS);
  };
  const stop = (): void => {
    clearTimeout(timer);
    controller.abort();
  };
  const restart = (): void => {
    stop();
    controller = new AbortController();
    if (!document.hidden) void attempt(controller);
  };
  document.addEventListener("visibilitychange", restart);
  restart();
  return () => {
    document.removeEventListener("visibilitychange", restart);
    stop();
  };
}
