// Repeats a request while the page is visible.
import { useEffect, useRef, useState } from "preact/hooks";
import { CallError } from "./member-calls.ts";

const EVERY_MS = 4000;
const RETRY_MS = 1000;

export interface Polled<Answer> {
  /** The last successful response. */
  readonly answer?: Answer | undefined;
  /** Set if the last request failed. */
  readonly error?: CallError;
}

/** Polls with the most recently passed `ask` function. A change of `trigger` causes an immediate request. */
export function usePolled<Answer>(ask: () => Promise<Answer>, trigger?: unknown): Polled<Answer> {
  const [polled, setPolled] = useState<Polled<Answer>>({});
  const newest = useRef(ask);
  newest.current = ask;
  useEffect(() => {
    let timer = 0;
    let isOver = false;
    const poll = async (): Promise<void> => {
      let pauseMs = RETRY_MS;
      try {
        if (!document.hidden) {
          const answer = await newest.current();
          if (!isOver) setPolled({ answer });
          pauseMs = EVERY_MS;
        }
      } catch (error) {
        if (!(error instanceof CallError)) throw error;
        if (!isOver) setPolled(({ answer }) => ({ answer, error }));
      }
      if (!isOver) timer = window.setTimeout(poll, pauseMs);
    };
    void poll();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [trigger]);
  return polled;
}
