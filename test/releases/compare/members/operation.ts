// The definition of an operation of the member table.
import type { Client } from "../../../../src/client/index.ts";
import type { Phases } from "../row.ts";
import type { Deployment, Kind } from "./deployment.ts";

interface Context extends Phases {
  readonly deployment: Deployment;
  /** A new client for all members. */
  readonly client: Client;
}

export interface Operation {
  /** The only kind of deployment to which the operation applies. */
  readonly only?: Kind;
  /** The only conditions with which the operation is combined. */
  readonly conditions?: readonly string[];
  run(context: Context): Promise<void>;
}
