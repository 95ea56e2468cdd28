// Shows the value that another client wrote while a dialog was open.
import type { JSX } from "preact";
import { textOf } from "../bytes.ts";
import { count } from "../numbers.ts";
import { ValueView } from "./value-view.tsx";
import type { Conflict } from "./writes.ts";

export function ConflictView({ conflict: { found } }: { readonly conflict: Conflict }): JSX.Element {
  if (found === undefined) return <p class="conflict">The key no longer exists.</p>;
  return (
    <div class="conflict">
      <h2>
        The stored value, at revision {count(found.modRevision)}
        {found.lease !== "0" && ", with a lease"}
      </h2>
      <ValueView value={found.value} form={textOf(found.value) === undefined ? "Bytes" : "Text"} />
    </div>
  );
}
