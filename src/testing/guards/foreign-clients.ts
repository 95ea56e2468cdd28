// Rejects calls on clients that were created outside the run. A client selects its cluster in its constructor, so a
// client created while the test imported a module would connect to real endpoints.
import { ClusterConnection, environment } from "../../client/internal/index.ts";
import { currentIncarnation, type Patches } from "../../lab/engine/index.ts";
import { framesBelow } from "../frames.ts";
import { refuseWork } from "./real-work.ts";

const REMEDY =
  "Only a client that is created during a run reaches its cluster. Give sim.app an entry file, so that each app loads " +
  "the module with the client itself. Or use the client that the app's main receives, or sim.client() in the body.";

export function refuseForeignClients(patches: Patches): void {
  // Every call and every stream begins in one of these.
  for (const name of ["request", "duplex", "answers"] as const)
    patches.wrap(
      ClusterConnection.prototype,
      name,
      (original) =>
        function guarded(...args) {
          const caller = currentIncarnation();
          const { simulatedIn } = this as ClusterConnection;
          if (caller === undefined || caller.isDead || simulatedIn === environment) return original.apply(this, args);
          const action = `used a client that was created ${simulatedIn ? "in an earlier run" : "before the run"}`;
          return refuseWork(caller, { action: `${action},`, remedy: REMEDY }, framesBelow(guarded));
        },
    );
}
