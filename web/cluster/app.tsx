// The root component of the web UI: members, activity, keys, locks and leases.
import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { ClusterStatus } from "../../src/server/ui/status.ts";
import { KeysDialog, type ShortcutList } from "../shared/keys-dialog.tsx";
import { TopBar } from "../shared/top-bar.tsx";
import { Actions } from "./actions.tsx";
import { type ClusterState, isMajorityUp } from "./cluster-state.ts";
import { Data } from "./data.tsx";
import { IsPageHidden } from "./dialog.tsx";
import { accessSummary, headlineOf, unresponsiveHeadline } from "./headline.ts";
import { MemberCalls } from "./member-calls.ts";
import { Charts } from "./members/charts-panel.tsx";
import { leaderGapsOf } from "./members/lanes.ts";
import { Members } from "./members/members.tsx";
import { pluralize } from "./numbers.ts";
import { SignIn } from "./sign-in.tsx";
import { type Feed, useFeed } from "./use-feed.ts";
import { usePolled } from "./use-polled.ts";

const SHORTCUTS: ShortcutList = [
  ["/", "search"],
  ["Enter", "open the search's only match, or else the key with exactly that name"],
  ["↑ ↓", "move through a list, or from the search field to the keys"],
  ["Home End", "first and last row"],
  ["Tab", "leave a list"],
  ["→ ←", "open and close a group of keys"],
  ["P", "larger text, for projectors"],
  ["?", "this list"],
];

export function App(): JSX.Element {
  const [calls] = useState(() => new MemberCalls());
  const { ask, reset, state, now, isSignedOut } = useFeed(calls);
  const { areKeysShown, hideKeys } = useShortcuts();
  const signOut = (): void => {
    calls.signOut();
    history.replaceState(undefined, "", "#");
    reset();
  };
  if (state.answer === undefined && !isSignedOut) return <Starting isSilent={state.isOutdated} />;
  return (
    <>
      {isSignedOut && (
        <>
          <Bar facts={[]} />
          <SignIn calls={calls} done={ask} />
        </>
      )}
      {/* After a token has expired, the page is only hidden, so that the same user can continue with a draft. */}
      {state.answer !== undefined && (
        <IsPageHidden.Provider key={calls.session} value={isSignedOut}>
          <div class="page" hidden={isSignedOut}>
            <Cluster calls={calls} answer={state.answer} state={state} now={now} signOut={signOut} />
          </div>
        </IsPageHidden.Provider>
      )}
      {areKeysShown && !isSignedOut && <KeysDialog keys={SHORTCUTS} onClose={hideKeys} />}
    </>
  );
}

interface ClusterProps extends Pick<Feed, "state" | "now"> {
  readonly calls: MemberCalls;
  readonly answer: ClusterStatus;
  readonly signOut: () => void;
}

function Cluster({ calls, answer, state, now, signOut }: ClusterProps): JSX.Element {
  const { answer: rights } = usePolled(() => calls.rights());
  const { members } = state;
  const pauses = leaderGapsOf(state, now);
  const isAnswering = !state.isOutdated;
  const { first, second } = isAnswering ? headlineOf(members, { pauses, now }) : unresponsiveHeadline(state, now);
  const hasMajority = isAnswering && isMajorityUp(members);
  const self = members.find(({ id }) => id === answer.self);
  const acceptsWrites = answer.isWritable && !self?.isLearner;
  const isWritable = acceptsWrites && hasMajority;
  const isRoot = rights?.isRoot === true;
  const access = accessSummary(members, { isAnswering, isWritable: acceptsWrites, rights });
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
            revision={self?.figures?.revision ?? 0}
            isWritable={isWritable}
            isAnswering={isAnswering}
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
