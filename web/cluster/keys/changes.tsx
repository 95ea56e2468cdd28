// The difference between two values, on a line or two.
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { Bytes } from "../bytes.ts";
import { type Change, changesBetween } from "./difference.ts";
import { Escaped } from "./value.tsx";

interface ChangesProps {
  /** Undefined if the key did not exist. */
  readonly before: Bytes | undefined;
  readonly after: Bytes;
  /** The text for equal values. */
  readonly same: string;
}

export function Changes({ before, after, same }: ChangesProps): JSX.Element {
  const changes = useMemo(() => changesBetween(before, after), [before, after]);
  if (changes.length === 0) return <i class="quiet">{same}</i>;
  return (
    <>
      {changes.map((change) => (
        <ChangeText key={change.field} change={change} isFirst={before === undefined} />
      ))}
    </>
  );
}

function ChangeText({
  change: { field, before, after },
  isFirst,
}: {
  readonly change: Change;
  readonly isFirst: boolean;
}): JSX.Element {
  const renderText = (...parts: readonly (Bytes | undefined)[]): JSX.Element => {
    const bytes = parts.filter(Boolean).join(" ");
    return bytes === "" ? <i>empty</i> : <Escaped bytes={bytes} />;
  };
  if (isFirst || (before === undefined && after === undefined)) return <span>{renderText(field, after)}</span>;
  if (before === undefined)
    return (
      <span>
        + <ins>{renderText(field, after)}</ins>
      </span>
    );
  if (after === undefined)
    return (
      <span>
        − <del>{renderText(field, before)}</del>
      </span>
    );
  return (
    <span>
      {field !== "" && <>{renderText(field)} </>}
      <del>{renderText(before)}</del> → <ins>{renderText(after)}</ins>
    </span>
  );
}
