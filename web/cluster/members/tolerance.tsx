// How many failures the cluster tolerates before and after a membership change, given which members are up.
import type { JSX } from "preact";
import type { ListedMember } from "../../../src/server/ui/status.ts";
import { toleratedFailures } from "../cluster-state.ts";
import { failuresText } from "../headline.ts";
import { pluralize } from "../numbers.ts";

type Voters = readonly Pick<ListedMember, "isUp">[];

interface ToleranceProps {
  readonly before: Voters;
  readonly after: Voters;
  /** The voters once a newly added member is running. */
  readonly started?: Voters;
}

export function Tolerance({ before, after, started }: ToleranceProps): JSX.Element {
  return (
    <table class="tolerance">
      <tbody>
        <ToleranceRow when="Now" voters={before} />
        <ToleranceRow when="Afterwards" voters={after} />
        {started !== undefined && <ToleranceRow when="Once it is running" voters={started} />}
      </tbody>
    </table>
  );
}

function ToleranceRow({ when, voters }: { readonly when: string; readonly voters: Voters }): JSX.Element {
  const failures = toleratedFailures(voters);
  return (
    <tr>
      <th scope="row">{when}</th>
      <td>
        {pluralize(voters.length, "voting member")}, {voters.filter(({ isUp }) => isUp).length} up
      </td>
      {failures < 0 ? <td class="problem">no quorum: writes stop</td> : <td>tolerates {failuresText(failures)}</td>}
    </tr>
  );
}
