// The lower half of the page: keys, the selected key, and leases. All of it belongs to one user, and is dropped at
// sign-out.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Rights } from "../../src/server/ui/status.ts";
import { useFocusFallback } from "./focus.ts";
import { unescaped } from "./keys/escapes.ts";
import { History, type KeyDialog } from "./keys/history.tsx";
import { Keys } from "./keys/keys.tsx";
import { Live } from "./keys/live.tsx";
import { NewKey } from "./keys/new-key.tsx";
import { mayChange, mayChangeSomeKey, mayReadPrefix } from "./keys/rights.ts";
import { LeasesPanel } from "./leases-panel.tsx";
import type { MemberCalls } from "./member-calls.ts";
import { useLeases } from "./use-leases.ts";
import { useSelection } from "./use-selection.ts";

interface DataProps {
  readonly calls: MemberCalls;
  readonly rights: Rights;
  readonly revision: number;
  /** The member accepts writes from the page, and has a majority. */
  readonly isWritable: boolean;
  readonly isAnswering: boolean;
  readonly hasMajority: boolean;
  readonly now: number;
}

export function Data({ calls, rights, revision, isWritable, isAnswering, hasMajority, now }: DataProps): JSX.Element {
  const staleReason = staleReasonOf({ isAnswering, hasMajority });
  const [keyInUrl, select] = useSelection();
  // The dialogs' state is kept here, so that a draft survives the Back button and a change of permissions.
  const [isCreating, setCreating] = useState(false);
  const [keyDialog, setKeyDialog] = useState<KeyDialog>();
  const selected = keyDialog?.key ?? keyInUrl;
  const [search, setSearch] = useState("");
  const prefix = unescaped(search);
  /** The leases of the listed keys. */
  const listedLeaseIds = useRef<readonly string[]>([]);
  const polled = useLeases(calls, listedLeaseIds, hasMajority);
  const leases = isAnswering && polled.error === undefined ? polled.answer : undefined;
  const area = useRef<HTMLElement>(null);
  // The middle panel is replaced when a key is selected in it, or closed.
  useFocusFallback(area, () => {
    const find = (selector: string) => area.current?.querySelector<HTMLElement>(selector);
    return find(".history h2[tabindex]") ?? find('.keys .row[tabindex="0"]') ?? find(".search input");
  });
  return (
    <section class="data" aria-label="Data" ref={area}>
      <Keys
        key={JSON.stringify([rights.isRoot, rights.read])}
        calls={calls}
        rights={rights}
        revision={revision}
        staleReason={staleReason}
        create={isWritable && mayChangeSomeKey(rights) ? () => setCreating(true) : undefined}
        selected={selected}
        select={select}
        leases={leases}
        listedLeaseIds={listedLeaseIds}
        now={now}
        search={search}
        setSearch={setSearch}
      />
      <Live
        calls={calls}
        prefix={prefix}
        revision={revision}
        staleReason={staleReason}
        mayWatch={mayReadPrefix(rights, prefix)}
        isHidden={selected !== undefined}
        select={select}
      />
      {selected !== undefined && (
        <History
          key={selected}
          calls={calls}
          selected={selected}
          select={select}
          isWritable={isWritable && mayChange(rights, selected)}
          staleReason={staleReason}
          dialog={keyDialog}
          setDialog={setKeyDialog}
        />
      )}
      <LeasesPanel
        leases={leases}
        problem={isAnswering ? polled.error?.message : staleReason}
        now={now}
        select={select}
      />
      {isCreating && (
        <NewKey calls={calls} rights={rights} prefix={search} close={() => setCreating(false)} select={select} />
      )}
    </section>
  );
}

function staleReasonOf({
  isAnswering,
  hasMajority,
}: Pick<DataProps, "isAnswering" | "hasMajority">): string | undefined {
  if (!isAnswering) return "the member does not respond";
  return hasMajority ? undefined : "the member has lost contact with the majority";
}
