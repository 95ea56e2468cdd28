// The root component of the web UI: members, activity, keys, locks and leases.
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { ClusterStatus } from "../../src/server/ui/status.ts";
import { KeysDialog, type ShortcutList } from "../shared/keys-dialog.tsx";
import { TopBar } from "../shared/top-bar.tsx";
import { Actions } from "./actions.tsx";
import { ClusterState } from "./cluster-state.ts";
import { Data } from "./data.tsx";
import { accessSummary, headlineOf, isMajorityUp } from "./headline.ts";
import { CallError, MemberCalls } from "./member-calls.ts";
import { Charts } from "./members/charts-panel.tsx";
import { leaderGapsOf } from "./members/lanes.ts";
import { Members } from "./members/members.tsx";
import { ago, pluralize } from "./numbers.ts";
import { SignIn } from "./sign-in.tsx";
import { usePolled } from "./use-polled.ts";

/** Short enough for a member's failure to appear within a second. */
const POLL_MS = 400;

const SHORTCUTS: ShortcutList = [
  ["/", "search"],
  ["↑ ↓", "move through a list, or from the search field to the keys"],
  ["Home End", "first and last row"],
  ["Tab", "leave a list"],
  ["→ ←", "open and close a group of keys"],
  ["P", "larger text, for projectors"],
  ["?", "this list"],
];

/** The reason why the page is out of date. */
type FeedProblem = "signed out" | "no response" | undefined;

interface Feed {
  readonly state: ClusterState;
  readonly now: number;
  readonly problem: FeedProblem;
}

/** Polls the cluster's status while the page is visible. */
function useFeed(calls: MemberCalls): Feed & { readonly ask: () => Promise<void> } {
  const [state] = useState(() => new ClusterState());
  const [feed, setFeed] = useState<Feed>({ state, now: performance.now(), problem: undefined });
  const pollRef = useRef(async (): Promise<void> => undefined);
  useEffect(() => {
    let timer = 0;
    let isUnmounted = false;
    let problem: FeedProblem;
    let latestRequest = 0;
    const poll = async (): Promise<void> => {
      clearTimeout(timer);
      const request = ++latestRequest;
      try {
        const answer = await calls.status(state.secondsMissing(performance.now()));
        if (request !== latestRequest) return;
        state.add(answer, performance.now());
        problem = undefined;
      } catch (error) {
        // A newer request was sent meanwhile, for example after a sign-in, so this failure is obsolete.
        if (request !== latestRequest) return;
        // A slow response must not remove the sign-in form while the user fills it in.
        if (problem !== "signed out")
          problem = error instanceof CallError && error.isSignedOut ? "signed out" : "no response";
      }
      if (isUnmounted) return;
      setFeed({ state, now: performance.now(), problem });
      clearTimeout(timer);
      if (!document.hidden) timer = window.setTimeout(poll, POLL_MS);
    };
    const onVisibilityChange = (): void => void (document.hidden || poll());
    pollRef.current = poll;
    document.addEventListener("visibilitychange", onVisibilityChange);
    void poll();
    return () => {
      isUnmounted = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", onVisibilityChange);
    };
  }, []);
  return { ...feed, ask: () => pollRef.current() };
}

export function App(): JSX.Element {
  const [calls] = useState(() => new MemberCalls());
  const { ask, ...feed } = useFeed(calls);
  const { areKeysShown, hideKeys } = useShortcuts();
  const [hasSignedOut, setSignedOut] = useState(false);
  const { state, problem } = feed;
  const signOut = (): void => {
    calls.signOut();
    history.replaceState(undefined, "", "#");
    setSignedOut(true);
    void ask();
  };
  const onSignedIn = async (): Promise<void> => {
    await ask();
    setSignedOut(false);
  };
  if (problem === "signed out" || hasSignedOut)
    return (
      <>
        <Bar facts={[]} />
        <SignIn calls={calls} done={onSignedIn} wasSignedIn={calls.user !== undefined} />
      </>
    );
  if (state.answer === undefined) return <Starting isSilent={problem === "no response"} />;
  return (
    <>
      <Cluster calls={calls} answer={state.answer} signOut={signOut} {...feed} />
      {areKeysShown && <KeysDialog keys={SHORTCUTS} onClose={hideKeys} />}
    </>
  );
}

interface ClusterProps extends Feed {
  readonly calls: MemberCalls;
  readonly answer: ClusterStatus;
  readonly signOut: () => void;
}

function Cluster({ calls, answer, state, now, problem, signOut }: ClusterProps): JSX.Element {
  const { answer: rights } = usePolled(() => calls.rights());
  const { members } = state;
  const pauses = leaderGapsOf(state, now);
  const { first, second } =
    problem === undefined ? headlineOf(members, { pauses, now }) : unresponsiveHeadline(state, now);
  const isAnswering = problem === undefined;
  const hasMajority = isAnswering && isMajorityUp(members);
  const isWritable = answer.isWritable && hasMajority;
  const isRoot = rights?.isRoot === true;
  const access = accessSummary(members, { isAnswering, isWritable: answer.isWritable, rights });
  const facts = [pluralize(members.length, "member"), access, calls.user].filter((fact) => fact !== undefined);
  return (
    <>
      <Bar facts={facts}>
        <Actions
          calls={calls}
          state={state}
          mayAdd={isWritable && isRoot && answer.hasGateway}
          mayBackUp={isAnswering && isRoot && answer.hasGateway}
          signOut={calls.user === undefined ? undefined : signOut}
        />
      </Bar>
      <main>
        <section class="overview" aria-label="The cluster">
          <div class="headline" role="status">
            <h1>{first}</h1>
            <p class="second">{second}</p>
          </div>
          {!isAnswering && <OtherPages state={state} />}
          <Members calls={calls} state={state} now={now} mayChange={isWritable && isRoot && answer.hasGateway} />
          <Charts state={state} now={now} />
        </section>
        {!answer.hasGateway && (
          <p class="hint">Keys are not shown: this member runs with --enable-grpc-gateway=false.</p>
        )}
        {answer.hasGateway && rights !== undefined && (
          <Data
            calls={calls}
            rights={rights}
            revision={members.find(({ id }) => id === answer.self)?.figures?.revision ?? 0}
            isWritable={isWritable}
            hasMajority={hasMajority}
            now={now}
          />
        )}
      </main>
    </>
  );
}

function Bar({ facts, children }: { readonly facts: readonly string[]; readonly children?: JSX.Element }): JSX.Element {
  return (
    <TopBar page="cluster" pageUrls={{ playground: "index.html", trace: "trace.html" }} facts={facts}>
      {children}
    </TopBar>
  );
}

/** The page before the first response. A page opened from disk has no member to ask. */
function Starting({ isSilent }: { readonly isSilent: boolean }): JSX.Element {
  return (
    <>
      <Bar facts={[]} />
      <main>
        <div class="headline alone">
          <h1>{isSilent ? "No cluster is responding at this address." : "Connecting to the cluster"}</h1>
          {isSilent && (
            <p class="second">
              Every member serves the web UI at <code>/ui/</code> on its client address. <code>npm start</code> starts a
              cluster.
            </p>
          )}
        </div>
      </main>
    </>
  );
}

function unresponsiveHeadline(state: ClusterState, now: number) {
  const name = state.nameOf(state.answer?.self);
  return {
    first: `${name}, which serves this page, is not responding.`,
    second: `The page was last updated ${ago(now - state.answeredAt)}. Updates resume automatically when ${name} is back.`,
  };
}

/** The same page, served by the other members. */
function OtherPages({ state }: { readonly state: ClusterState }): JSX.Element {
  const others = state.members.filter(
    ({ id, clientUrls }) => id !== state.answer?.self && /^https?:/.test(clientUrls[0] ?? ""),
  );
  return (
    <p class="others">
      {others.map(({ id, name, clientUrls }) => (
        <a key={id} class="button" href={`${clientUrls[0]}/ui/`}>
          Ask {name} instead
        </a>
      ))}
    </p>
  );
}

/** Handles keyboard shortcuts: "P" enlarges the page for projectors, and "?" lists the shortcuts. */
function useShortcuts(): { readonly areKeysShown: boolean; readonly hideKeys: () => void } {
  const [areKeysShown, setKeysShown] = useState(false);
  useLayoutEffect(() => {
    const onKeyDown = ({ key, target, ctrlKey, metaKey, altKey }: KeyboardEvent): void => {
      if (ctrlKey || metaKey || altKey || (target instanceof Element && target.matches("input, textarea, select")))
        return;
      if (key === "?") setKeysShown((areShown) => !areShown);
      if (key.toLowerCase() !== "p") return;
      const root = document.documentElement;
      if (root.dataset["size"] === "large") delete root.dataset["size"];
      else root.dataset["size"] = "large";
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
  return { areKeysShown, hideKeys: () => setKeysShown(false) };
}
