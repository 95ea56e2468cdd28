// The row below the members that shows the clients' latest requests and responses.
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { Recording } from "../../../src/lab/explain/index.ts";
import type { Anomaly } from "../bugs/anomalies.ts";
import { lockRemarksAt, type Request } from "./requests.ts";

/** Only the newest requests fit. */
const LISTED_REQUESTS_MAX = 3;

export function Clients({
  recording,
  event,
  requests,
  harms: anomalies,
}: {
  readonly recording: Recording;
  readonly event: number;
  readonly requests: readonly Request[];
  readonly harms: readonly Anomaly[];
}): JSX.Element {
  const remarks = useMemo(() => lockRemarksAt(recording, event).slice(-LISTED_REQUESTS_MAX), [recording, event]);
  const anomalyFor = ({ operation }: Request) =>
    anomalies.find((anomaly) => "operation" in anomaly && anomaly.operation === operation);
  return (
    <section class="clients" aria-label="Clients">
      <span class="quiet">Clients</span>
      <ul>
        {remarks.toReversed().map((remark) => (
          <li key={remark}>{remark}</li>
        ))}
        {requests
          .slice(-LISTED_REQUESTS_MAX)
          .toReversed()
          .map((request) => (
            <Client key={request.operation.invoked.client} request={request} harm={anomalyFor(request)} />
          ))}
      </ul>
      {requests.length + remarks.length === 0 && <span class="quiet">no request yet</span>}
    </section>
  );
}

function Client({ request, harm }: { readonly request: Request; readonly harm: Anomaly | undefined }): JSX.Element {
  const { operation, text, member, answer } = request;
  return (
    <li data-is-waiting={answer === undefined || undefined} data-is-harm={harm !== undefined || undefined}>
      <span>
        <strong>{operation.invoked.client}</strong>
        {member !== undefined && ` → ${member}`}
      </span>{" "}
      <code>{text}</code>{" "}
      <span class="answer">
        {harm !== undefined && "✕ "}
        {answer ?? "waiting"}
        {harm?.kind === "lost-write" && ", then lost"}
      </span>
    </li>
  );
}
