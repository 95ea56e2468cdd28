// Renders a violation as a static HTML page, for applications that use the checker as a library. `keelson check --html`
// shows the same timeline in the trace viewer, which is not bundled with the library.

import { escapeHtml } from "../../../base/index.ts";
import type { RecordedViolation } from "./check-recorded.ts";
import { type PicturedOperation, type Placement, placementOf } from "./violation-picture.ts";

const STYLE = `
:root { color-scheme: light dark; font: 14px/1.45 system-ui, sans-serif; }
body { margin: 1.5rem; }
h1 { font-size: 1.2rem; }
pre { white-space: pre-wrap; overflow-wrap: anywhere; }
th, td { padding: 0.1rem 0.6rem; text-align: left; }
.timeline { display: grid; grid-auto-columns: minmax(1rem, auto); justify-content: start; row-gap: 0.4rem; overflow-x: auto; padding: 0.4rem 0; }
.timeline > * { min-width: max-content; padding: 0.1rem 0.5rem; font-family: ui-monospace, monospace; }
.process { position: sticky; left: 0; grid-column: 1; background: Canvas; }
.bar { border: 1px solid GrayText; border-radius: 4px; }
.placed { border-color: #2a8d44; background: #2a8d4430; }
.blocked { border: 2px solid #d9342b; background: #d9342b30; }
.open { border-style: dashed; border-right: none; }
`;

const LEGEND =
  "Each bar runs from call to return; distances are not to scale. Green, with its number: in the longest legal order. " +
  "Red: cannot be placed. Dashed: outcome unknown.";

/** The maximum length of a bar's label. The tooltip shows the full text. */
const LABEL_LENGTH_MAX = 40;

/** One HTML page that shows a violation of the history called `title`. It has no script and loads nothing. */
export function timelinePage(violation: RecordedViolation, { title }: { readonly title: string }): string {
  const { part, isLocated, explanation } = violation;
  const heading = escapeHtml(`${title}${part === "" ? "" : `, ${part}`}: not linearizable`);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)}: not linearizable</title>
<style>${STYLE}</style>
</head>
<body>
<h1>${heading}</h1>
${isLocated ? locatedBody(violation) : `<pre>${escapeHtml(explanation)}</pre>`}
</body>
</html>
`;
}

function locatedBody(violation: RecordedViolation): string {
  const { blocked, blockedDescription, explanation } = violation;
  const placement = placementOf(violation);
  return `<p><strong>${escapeHtml(blockedDescription)}</strong> by process ${escapeHtml(blocked.process)} cannot be placed.</p>
${timeline(placement)}
<p>${LEGEND}${placement.hidden === 0 ? "" : ` ${placement.hidden} operations further away are not shown.`}</p>
<pre>${escapeHtml(explanation)}</pre>
${orderTable(placement)}`;
}

/**
 * A CSS grid. Its first column names the processes; each further column is a time at which an operation begins or ends.
 */
function timeline({ rows, operations, times }: Placement): string {
  const names = rows.map((name, row) => `<div class="process" style="grid-row:${row + 1}">${escapeHtml(name)}</div>`);
  return `<div class="timeline">\n${[...names, ...operations.map((each) => bar(each, times))].join("\n")}\n</div>`;
}

function bar(operation: PicturedOperation, times: readonly number[]): string {
  const { process, description, row, from, to, place, lines, isBlocked } = operation;
  const kind = isBlocked ? "blocked" : place === undefined ? "other" : "placed";
  const area = `grid-row:${row + 1};grid-column:${from + 2}/${(to ?? times.length) + 3}`;
  const span = `${times[from]} .. ${to === undefined ? "open" : times[to]}`;
  const tooltip = `${description}\nprocess ${process}, ${span}, ${lines.length === 1 ? "line" : "lines"} ${lines.join(" and ")}`;
  const label = description.length > LABEL_LENGTH_MAX ? `${description.slice(0, LABEL_LENGTH_MAX)}...` : description;
  // The focus scrolls the blocked operation into view.
  const focus = isBlocked ? ' tabindex="0" autofocus' : "";
  return (
    `<div class="bar ${kind}${to === undefined ? " open" : ""}" style="${area}" title="${escapeHtml(tooltip)}"${focus}>` +
    `${place === undefined ? "" : `<b>${place}</b> `}${escapeHtml(label)}</div>`
  );
}

function orderTable({ order, orderLength }: Placement): string {
  const rows = order.map(({ place, process, description, state }) => {
    const cells = [String(place), process, description, state].map((cell) => `<td>${escapeHtml(cell)}</td>`);
    return `<tr>${cells.join("")}</tr>`;
  });
  const shown = order.length < orderLength ? `, the last ${order.length} of them` : "";
  return `<details>
<summary>The longest legal order: ${orderLength} ${orderLength === 1 ? "operation" : "operations"}${shown}</summary>
<table>
<tr><th>#</th><th>process</th><th>operation</th><th>value after it</th></tr>
${rows.join("\n")}
</table>
</details>`;
}
