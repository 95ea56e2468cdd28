// The operations of a history, with one row per process.
import type { CSSProperties, JSX } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import type { PicturedOperation, ViolationPicture } from "../../../src/lab/checker/index.ts";
import { labelOf, layoutOf, timeTexts } from "./layout.ts";

export interface HistoryProps {
  readonly picture: ViolationPicture;
  readonly selected: PicturedOperation;
  readonly onSelect: (operation: PicturedOperation) => void;
}

export function History({ picture, selected, onSelect }: HistoryProps): JSX.Element {
  const { operations, rows, times } = picture;
  const { width, columns, points } = useMemo(() => layoutOf(picture), [picture]);
  const section = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    section.current?.querySelector('[aria-pressed="true"]')?.scrollIntoView({ block: "nearest", inline: "center" });
  }, [selected]);
  // Short histories fill the page.
  const toPercent = (characters: number): string => `${(100 * characters) / width}%`;
  return (
    <section ref={section} class="history" aria-label="Operations">
      <div class="plane" style={{ width: `max(100%, ${width}ch)`, "--rows": rows.length } as CSSProperties}>
        {labelsOf(times, columns).map(({ at, text }) => (
          <span key={at} class="time" style={{ left: toPercent(at) }}>
            {text}
          </span>
        ))}
        {rows.map((process, row) => (
          <hr key={row} style={{ "--row": row } as CSSProperties} data-inner={process === rows[row + 1] || undefined} />
        ))}
        {operations.map((operation) => {
          const { description, row, from, to, place, isBlocked } = operation;
          const left = columns[from] ?? 0;
          const length = (columns[to ?? times.length] ?? left) - left;
          return (
            <button
              type="button"
              key={`${row} ${from}`}
              class="operation"
              aria-pressed={operation === selected}
              data-state={operationState(place, isBlocked)}
              data-open={to === undefined || undefined}
              style={{ left: toPercent(left), width: toPercent(length), "--row": row } as CSSProperties}
              onClick={() => onSelect(operation)}
            >
              <span>{labelOf(description, length)}</span>
              {place !== undefined && (
                <b style={{ left: `${(100 * ((points.get(operation) ?? left) - left)) / length}%` }}>{place}</b>
              )}
            </button>
          );
        })}
      </div>
    </section>
  );
}

const LABEL_SPACING_MIN = 12;

/** Returns the time labels of the columns, omitting those that would overlap. */
function labelsOf(
  times: readonly number[],
  columns: readonly number[],
): readonly { readonly at: number; readonly text: string }[] {
  let nextFreeX = 0;
  return timeTexts(times).flatMap((text, column) => {
    const at = columns[column] ?? 0;
    if (at < nextFreeX) return [];
    nextFreeX = at + Math.max(text.length + 2, LABEL_SPACING_MIN);
    return [{ at, text }];
  });
}

function operationState(
  orderPosition: number | undefined,
  isBlocked: boolean | undefined,
): "misfit" | "left-out" | undefined {
  if (isBlocked) return "misfit";
  return orderPosition === undefined ? "left-out" : undefined;
}
