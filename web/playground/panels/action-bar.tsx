// The action bar below the stage: a few suggested actions, or all actions on the selection.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { WRITER_KEY_COUNT } from "../plan.ts";
import type { Playground } from "../playground.ts";
import type { MessageChip, Moment } from "../stage/moment.ts";
import {
  clusterActions,
  linkActions,
  memberActions,
  memberToAsk,
  messageActions,
  type Selection,
  type Suggestion,
  suggestionsFor,
} from "../suggestions.ts";
import { justAfter, parseAction, type UserAction } from "../user-actions.ts";

export interface ActionBarProps {
  readonly playground: Playground;
  readonly moment: Moment;
  readonly chips: readonly MessageChip[];
  readonly selection: Selection | undefined;
  readonly clear: () => void;
}

export function ActionBar({ playground, moment, chips, selection, clear }: ActionBarProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  // The draft outlives the form, which a selection hides.
  const [draft, setDraft] = useState(`k${WRITER_KEY_COUNT}=hello`);
  const choice = suggestionsForSelection({ playground, moment, chips, selection });
  const isClusterWide = choice.about === "Try";
  const act = (actions: readonly UserAction[]) => {
    playground.act(...actions);
    if (selection?.kind !== "member") clear();
  };
  const button = ({ label, acts: actions, refusal }: Suggestion) => (
    <button
      key={label}
      type="button"
      class="button"
      onClick={() => {
        if (refusal === undefined) act(actions);
        else playground.showNotice(refusal);
      }}
    >
      {label}
    </button>
  );
  return (
    <section class="acting" aria-label="What you can do">
      <div class="choices">
        <span class="quiet about">{choice.about}</span>
        {choice.all.map(button)}
        {isClusterWide ? (
          <button type="button" class="button plain" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {isOpen ? "Less" : "More"}
          </button>
        ) : (
          <button type="button" class="button plain" onClick={clear}>
            Done
          </button>
        )}
        {isClusterWide && !isOpen && <span class="quiet hint">or drag across a link to cut it</span>}
      </div>
      {isClusterWide && isOpen && (
        <div class="choices">
          <WriteForm
            moment={moment}
            hasWriter={playground.plan.hasWriter === true}
            text={draft}
            setText={setDraft}
            act={act}
          />
          {clusterActions(moment, playground.plan.acts).map(button)}
        </div>
      )}
    </section>
  );
}

/** A form that writes any key and value through any member. */
function WriteForm({
  moment,
  hasWriter,
  text,
  setText,
  act,
}: {
  readonly moment: Moment;
  readonly hasWriter: boolean;
  readonly text: string;
  readonly setText: (text: string) => void;
  readonly act: (actions: readonly UserAction[]) => void;
}): JSX.Element {
  const [, key = "", value = ""] = /^(k\d{1,9})=(.*)$/s.exec(text.trim()) ?? [];
  const at = justAfter(moment.at);
  const putAction = key === "" ? undefined : { verb: "put" as const, args: [memberToAsk(moment), key, value], at };
  const isWriterKey = hasWriter && key !== "" && Number(key.slice(1)) < WRITER_KEY_COUNT;
  return (
    <form
      class="write"
      onSubmit={(event) => {
        event.preventDefault();
        if (putAction !== undefined) act([putAction]);
      }}
    >
      <input
        aria-label="Key and value, as k2=hello"
        value={text}
        maxLength={200}
        spellcheck={false}
        aria-invalid={putAction === undefined}
        aria-describedby="write-help"
        onInput={({ currentTarget }) => setText(currentTarget.value)}
      />
      <button type="submit" class="button" disabled={putAction === undefined}>
        Write
      </button>
      <span id="write-help" class="quiet" role="status">
        {putAction === undefined && "Keys here are k0, k1, k2 and so on: try k2=alice"}
        {isWriterKey && `A background client also writes ${key} during the first minute`}
      </span>
    </form>
  );
}

/** The act that cuts a link when the visitor drags across it. */
export function cutAt(moment: Moment, link: { readonly from: string; readonly to: string }): UserAction | undefined {
  return parseAction(`cut:${link.from}-${link.to}@${justAfter(moment.at)}`);
}

/** The acts that apply to the selected member, link or message. Without a selection, they apply to the cluster. */
function suggestionsForSelection({ playground, moment, chips, selection }: Omit<ActionBarProps, "clear">): {
  readonly about: string;
  readonly all: readonly Suggestion[];
} {
  const { recording, plan } = playground;
  const { acts } = plan;
  if (selection?.kind === "member")
    return { about: selection.member, all: memberActions(selection.member, moment, acts) };
  if (selection?.kind === "link") {
    return { about: `${selection.from} – ${selection.to}`, all: linkActions(selection, moment) };
  }
  const chip = selection?.kind === "message" ? chips.find(({ id }) => id === selection.id) : undefined;
  if (chip !== undefined)
    return { about: `${chip.from} → ${chip.to}`, all: messageActions(chip, { moment, recording, acts }) };
  return { about: "Try", all: suggestionsFor(moment, { recording, chips, acts }) };
}
