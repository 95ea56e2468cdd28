// The protocols of `keelson course steps --protocol`, and the steps of each.
import { STEPS } from "./catalogue/index.ts";
import { MAELSTROM_PROTOCOL } from "./maelstrom/protocol.ts";
import type { Step } from "./step.ts";
import { COURSE_PROTOCOL, type StepProtocol } from "./step-protocol.ts";

/** The protocol of a step, or of its result. */
export function protocolOf({ protocol }: Pick<Step, "protocol">): StepProtocol {
  return protocol === "maelstrom" ? MAELSTROM_PROTOCOL : COURSE_PROTOCOL;
}

/** All steps in order, with the names and texts of a protocol. */
export function stepsFor(choice: Pick<Step, "protocol">): readonly Step[] {
  return STEPS.map(protocolOf(choice).adapt);
}
