// The links between the members, and the messages on them.

import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { isCut } from "../../../src/lab/explain/index.ts";
import { termColour } from "../../shared/term-colour.ts";
import type { Selection } from "../suggestions.ts";
import { rem } from "../use-size.ts";
import { type Arc, arcBetween, pathOf, pointOn } from "./links.ts";
import { isUp, type MessageChip, type Moment, roleOf } from "./moment.ts";

export interface NetworkViewProps {
  readonly moment: Moment;
  readonly chips: readonly MessageChip[];
  readonly selection: Selection | undefined;
  readonly select: (selection: Selection | undefined) => void;
  /** Called when the user drags across a link. `isNext` is true if the same drag has already cut another link. */
  readonly cutLink: (link: { readonly from: string; readonly to: string; readonly isNext: boolean }) => void;
  readonly width: number;
  readonly rowHeight: number;
}

const LABEL_HEIGHT = 23;

export function NetworkView(props: NetworkViewProps): JSX.Element {
  const { moment, chips, selection, width, rowHeight } = props;
  const drawing = usePointer(props);
  const { members, view } = moment;
  const leads = (member: string) => roleOf(view.replicas[member]) === "leader";
  const edge = width - 12;
  const arcOf = (from: string, to: string): Arc =>
    arcBetween([members.indexOf(from), members.indexOf(to)], { width: edge, rowHeight, count: members.length });
  const height = rowHeight * members.length;
  return (
    <svg
      ref={drawing}
      class="network"
      style={{ width: rem(width), height: rem(height) }}
      viewBox={`0 0 ${width} ${height}`}
      aria-label="Network"
    >
      {members.flatMap((from, at) =>
        members
          .slice(at + 1)
          .map((to) => (
            <Link
              key={`${from}-${to}`}
              moment={moment}
              selection={selection}
              from={from}
              to={to}
              arc={arcOf(from, to)}
            />
          )),
      )}
      {chips.map((chip) => (
        <Trail key={chip.id} chip={chip} arc={arcOf(chip.from, chip.to)} />
      ))}
      {members.map((member, at) => (
        <circle
          key={member}
          class="port"
          cx={edge}
          cy={(at + 0.5) * rowHeight}
          r={leads(member) ? 4.5 : 4}
          data-colour={termColour(view.replicas[member]?.term)}
          data-is-leader={leads(member) || undefined}
        />
      ))}
      {placeChips(chips, arcOf).map((placed) => (
        <ChipMark key={placed.chip.id} {...placed} />
      ))}
    </svg>
  );
}

/** A click, Enter or Space selects a link or a message, and dragging across a link cuts it. */
function usePointer(props: NetworkViewProps): { current: SVGSVGElement | null } {
  const drawing = useRef<SVGSVGElement>(null);
  const latest = useRef(props);
  latest.current = props;
  useLayoutEffect(() => {
    const { current } = drawing;
    const linkOf = (target: EventTarget | null) => {
      const { from, to } = target instanceof SVGElement ? target.dataset : {};
      return from === undefined || to === undefined ? undefined : { from, to };
    };
    const click = ({ target }: Event) => {
      const { selection, select } = latest.current;
      const id = target instanceof Element ? target.closest("[data-message]")?.getAttribute("data-message") : undefined;
      const link = linkOf(target);
      if (id != null) select({ kind: "message", id: Number(id) });
      else if (link !== undefined) {
        const isSelected = selection?.kind === "link" && selection.from === link.from && selection.to === link.to;
        select(isSelected ? undefined : { kind: "link", ...link });
      }
    };
    const pressKey = (event: KeyboardEvent) => {
      if (event.key !== "Enter") return; // Space plays and pauses, also after a click has focused a link
      event.preventDefault();
      event.stopPropagation();
      click(event);
    };
    let isNext = false;
    const press = () => {
      isNext = false;
    };
    const drag = ({ target, buttons }: PointerEvent) => {
      const link = linkOf(target);
      const { partition } = latest.current.moment.view;
      const works =
        link !== undefined && !(isCut(partition, link.from, link.to) && isCut(partition, link.to, link.from));
      if (buttons !== 1 || !works) return;
      latest.current.cutLink({ ...link, isNext });
      isNext = true;
    };
    addEventListener("pointerdown", press);
    current?.addEventListener("click", click);
    current?.addEventListener("keydown", pressKey);
    current?.addEventListener("pointerover", drag);
    return () => {
      removeEventListener("pointerdown", press);
      current?.removeEventListener("click", click);
      current?.removeEventListener("keydown", pressKey);
      current?.removeEventListener("pointerover", drag);
    };
  }, []);
  return drawing;
}

function Link({
  moment,
  selection,
  from,
  to,
  arc,
}: Pick<NetworkViewProps, "moment" | "selection"> & {
  readonly from: string;
  readonly to: string;
  readonly arc: Arc;
}): JSX.Element {
  const { partition } = moment.view;
  const [forward, back] = [!isCut(partition, from, to), !isCut(partition, to, from)];
  const works = forward && back && isUp(moment, from) && isUp(moment, to);
  const isSelected = selection?.kind === "link" && selection.from === from && selection.to === to;
  const path = pathOf(arc);
  return (
    <g class="link" data-works={works || undefined} data-is-selected={isSelected || undefined}>
      <path class="line" d={path} />
      {forward !== back && <Arrowhead arc={arc} share={forward ? 0.62 : 0.38} isBack={back} />}
      {/* biome-ignore lint/a11y/useSemanticElements: SVG has no button element */}
      <path class="grip" d={path} data-from={from} data-to={to} role="button" tabindex={0}>
        <title>{`${from} – ${to}`}</title>
      </path>
    </g>
  );
}

/** Points in the direction that still works. */
function Arrowhead({
  arc,
  share,
  isBack,
}: {
  readonly arc: Arc;
  readonly share: number;
  readonly isBack: boolean;
}): JSX.Element {
  const [tip, tail] = [pointOn(arc, share), pointOn(arc, share + (isBack ? 0.03 : -0.03))];
  const angle = (Math.atan2(tip.y - tail.y, tip.x - tail.x) * 180) / Math.PI;
  return <path class="arrowhead" d="M0 0L-9 -4.5V4.5z" transform={`translate(${tip.x} ${tip.y}) rotate(${angle})`} />;
}

/** The part of its path that a message has travelled. */
function Trail({ chip, arc }: { readonly chip: MessageChip; readonly arc: Arc }): JSX.Element | null {
  if (chip.form === "quiet") return null;
  const steps = 16;
  const points = Array.from({ length: steps + 1 }, (_, at) => pointOn(arc, (chip.share * at) / steps));
  const path = points.map(({ x, y }, at) => `${at === 0 ? "M" : "L"}${x.toFixed(1)} ${y.toFixed(1)}`).join("");
  return <path class="trail" data-colour={termColour(chip.term)} data-is-lost={chip.isLost || undefined} d={path} />;
}

interface PlacedChip {
  readonly chip: MessageChip;
  readonly x: number;
  readonly y: number;
  readonly label?: { readonly text: string; readonly width: number };
}

/** Positions the messages in drawing order. A message gets a label if there is room, and the label covers no other. */
function placeChips(chips: readonly MessageChip[], arcOf: (from: string, to: string) => Arc): readonly PlacedChip[] {
  const plain: PlacedChip[] = [];
  const labelled: Required<PlacedChip>[] = [];
  for (const chip of chips) {
    const arc = arcOf(chip.from, chip.to);
    const point = pointOn(arc, chip.share);
    const text = chip.text?.replace(/^(.{10}).{2,}/su, "$1…") ?? "";
    const width = chip.form === "entry" ? text.length * 7.3 + 14 : text.length * 6.6 + 18;
    // Clamp the position, so that the label stays inside the stage and doesn't cover the member names.
    const x = Math.max(width / 2 - 4, Math.min(point.x, arc.x - width / 2 - 8));
    const isFree = labelled.every(
      (other) =>
        Math.abs(other.x - x) >= (other.label.width + width) / 2 || Math.abs(other.y - point.y) >= LABEL_HEIGHT,
    );
    if (text !== "" && !chip.isLost && width <= arc.x && isFree)
      labelled.push({ chip, x, y: point.y, label: { text, width } });
    else plain.push({ chip, ...point });
  }
  return [...plain, ...labelled];
}

function ChipMark({ chip, x, y, label }: PlacedChip): JSX.Element {
  const { text, form } = chip;
  const attributes = {
    transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})`,
    "data-colour": termColour(chip.term),
    "data-message": chip.id,
    ...(form !== "quiet" &&
      !chip.isLost && {
        role: "button" as const,
        tabindex: 0,
        "aria-label": `${chip.from} → ${chip.to}: ${text ?? "message"}`,
      }),
  };
  if (chip.isLost) return <path class="lost" d="M-5 -5L5 5M5 -5L-5 5" {...attributes} />;
  if (form === "quiet") return <circle class="heartbeat" r="2.2" {...attributes} />;
  if (text === undefined) return <circle class="dot" r="4.5" {...attributes} />;
  if (label === undefined)
    return (
      <rect
        class="chip"
        data-form={form}
        x="-7"
        y="-7"
        width="14"
        height="14"
        rx={form === "vote" ? 7 : 3}
        {...attributes}
      />
    );
  const { width } = label;
  return (
    <g class="chip" data-form={form} {...attributes}>
      <rect x={-width / 2} y={-LABEL_HEIGHT / 2} width={width} height={LABEL_HEIGHT} rx={form === "vote" ? 11.5 : 4} />
      <text y="4">{label.text}</text>
    </g>
  );
}
