// The page for a non-linearizable history. It shows the operation that cannot be linearized, and the longest legal
// order of the earlier operations.
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import type { PicturedOperation, ViolationPicture } from "../../../src/lab/checker/index.ts";
import { listText } from "../../../src/lab/explain/index.ts";
import { Causes } from "../../shared/causes.tsx";
import { KeysDialog, type ShortcutList } from "../../shared/keys-dialog.tsx";
import { TopBar } from "../../shared/top-bar.tsx";
import { isBrowserShortcutOrTyping, usePageKeys } from "../keys.ts";
import { labelsWidth } from "../members.tsx";
import { formatOperationCount } from "../panels/headline-bar.tsx";
import type { Source } from "../read/source.ts";
import { sentence } from "../sentence.ts";
import { History } from "./history.tsx";
import { timeTexts } from "./layout.ts";

const SHORTCUTS: ShortcutList = [
  ["← →", "previous, next operation"],
  ["V", "the operation that cannot be linearized"],
  ["P", "larger text, for projectors"],
  ["?", "show these shortcuts"],
];

/** `source` holds a `ViolationPicture`, gzipped. */
export function ViolationPage({ source }: { readonly source: Source }): JSX.Element {
  const [picture, setPicture] = useState<ViolationPicture>();
  useEffect(() => {
    const read = async (): Promise<ViolationPicture> => {
      const { stream: packed } = await source.open();
      return new Response(packed.pipeThrough(new DecompressionStream("gzip") as ReadableWritablePair)).json();
    };
    void read().then(setPicture);
  }, [source]);
  const facts = picture === undefined ? [] : [`model ${picture.model}`, formatOperationCount(picture.historyLength)];
  return (
    <div class="page">
      <TopBar page="trace" pageUrls={{}} facts={[source.name, ...facts]} />
      {picture !== undefined && <Violation picture={picture} />}
    </div>
  );
}

function Violation({ picture }: { readonly picture: ViolationPicture }): JSX.Element {
  const { operations, rows, part, reason, remark, hidden, otherParts } = picture;
  const blockedOperation = operations.find(({ isBlocked }) => isBlocked);
  const [chosen, setChosen] = useState<PicturedOperation>();
  const selected = chosen ?? blockedOperation;
  const { areKeysShown, hideKeys } = usePageKeys();
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (isBrowserShortcutOrTyping(event) || (by === undefined && event.key.toLowerCase() !== "v")) return;
      event.preventDefault();
      setChosen((before = blockedOperation) => {
        const index = before === undefined ? -1 : operations.indexOf(before);
        return by === undefined ? blockedOperation : (operations[index + by] ?? before);
      });
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, [picture]);
  // The diagram scrolls to the selected operation, which in a short window would hide the headline.
  useLayoutEffect(() => scrollTo(0, 0), []);
  const reasons = (
    <p class="second">
      {sentence(part === "" ? reason : `${part}: ${reason}`)}{" "}
      {remark !== undefined && <strong>{sentence(remark)}</strong>}{" "}
      {otherParts.length > 0 &&
        `Also not linearizable: ${partsText(otherParts)}. The output of keelson check explains each.`}
    </p>
  );
  if (blockedOperation === undefined || selected === undefined) {
    return (
      <main class="viewer">
        <div class="headline">
          <div>
            <h1>The history is not linearizable</h1>
            {reasons}
          </div>
        </div>
      </main>
    );
  }
  return (
    <main class="viewer" style={labelsWidth(rows)}>
      <div class="headline">
        <div>
          <button
            type="button"
            class="badge"
            data-verdict="failed"
            title="Show the operation"
            onClick={() => setChosen(blockedOperation)}
          >
            <span aria-hidden="true">✕</span> Not linearizable
          </button>
          <h1>
            <code>{blockedOperation.description}</code> by {processLabel(blockedOperation.process)} cannot be linearized
          </h1>
          {reasons}
        </div>
        {hidden > 0 && <p class="verdict">{formatOperationCount(hidden)} further away are not shown</p>}
      </div>
      <div class="run violation">
        <div class="members">
          <div class="stepper">Process</div>
          {rows.map((process, row) => (
            <div class="lane-label" key={row} data-inner={process === rows[row + 1] || undefined}>
              <span class="name" title={process}>
                {process === rows[row - 1] ? "" : process}
              </span>
            </div>
          ))}
        </div>
        <History picture={picture} selected={selected} onSelect={setChosen} />
        <div class="side">
          <div class="explanations">
            <section aria-live="polite">
              <h2>
                <code>{selected.description}</code> by {processLabel(selected.process)}
              </h2>
              {describeOperation(selected, picture).map((fact) => (
                <p key={fact}>{fact}</p>
              ))}
            </section>
            <LegalOrder
              picture={picture}
              blockedOperation={blockedOperation}
              goTo={(position) => setChosen(operations.find((each) => each.place === position) ?? blockedOperation)}
            />
          </div>
        </div>
      </div>
      {areKeysShown && <KeysDialog keys={SHORTCUTS} onClose={hideKeys} />}
    </main>
  );
}

const PARTS_MAX = 5;

function partsText(parts: readonly string[]): string {
  const more = parts.length > PARTS_MAX ? [`${parts.length - PARTS_MAX} more`] : [];
  return listText([...parts.slice(0, PARTS_MAX), ...more]);
}

const INITIAL_STEPS_MAX = 10;

/** Lists the order backwards, from the operation that cannot be linearized. */
function LegalOrder({
  picture: { order, orderLength, initialState },
  blockedOperation,
  goTo,
}: {
  readonly picture: ViolationPicture;
  readonly blockedOperation: PicturedOperation;
  /** Selects the operation at a position in the order. 0 selects the operation that cannot be linearized. */
  readonly goTo: (position: number) => void;
}): JSX.Element {
  const [isExpanded, setExpanded] = useState(false);
  const shown = isExpanded ? order : order.slice(-INITIAL_STEPS_MAX);
  const hiddenCount = orderLength - shown.length;
  const steps = shown.toReversed().map(({ place, process, description, state }) => {
    const by = ` by ${processLabel(process)}, then the value is `;
    return { event: place, at: 0, text: [{ strong: `${place} ` }, { code: description }, by, { code: state }] };
  });
  const last = {
    event: 0,
    at: 0,
    text: [{ code: blockedOperation.description }, " cannot be linearized"],
    isBroken: true,
  };
  return (
    <section>
      <h2>The longest legal order of the earlier operations</h2>
      <p class="quiet">Numbers in the diagram show when each operation could have taken effect.</p>
      <Causes steps={[last, ...steps]} goTo={goTo} />
      {hiddenCount > 0 ? (
        <p>
          {formatOperationCount(hiddenCount)} before{" "}
          {!isExpanded && (
            <button type="button" class="button" onClick={() => setExpanded(true)}>
              Show more
            </button>
          )}
        </p>
      ) : (
        <p>
          At first the value is <code>{initialState}</code>.
        </p>
      )}
    </section>
  );
}

function describeOperation(
  { from, to, lines, place, isBlocked }: PicturedOperation,
  picture: ViolationPicture,
): string[] {
  const times = timeTexts(picture.times);
  const where = `${lines.length === 1 ? "line" : "lines"} ${lines.join(" and ")}`;
  return [
    to === undefined
      ? `Called at ${times[from]}, ${where}. Its outcome is unknown: it may take effect at any later time, or never.`
      : `Called at ${times[from]}, returned at ${times[to]}, ${where}.`,
    orderPositionText(place, isBlocked),
  ];
}

/** Prefixes a numeric process ID with "process". */
function processLabel(process: string): string {
  return /^\d+$/.test(process) ? `process ${process}` : process;
}

function orderPositionText(position: number | undefined, isBlocked: boolean | undefined): string {
  if (position !== undefined) return `Number ${position} in the legal order.`;
  return isBlocked ? "No legal order can include this operation." : "Not in the legal order.";
}
