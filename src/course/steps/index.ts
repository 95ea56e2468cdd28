// The steps of the Raft course: short tests that each set up one situation, in the order in which students build Raft.
export { STEPS } from "./catalogue/index.ts";
export { protocolOf, stepsFor } from "./protocols.ts";
export { runSteps } from "./run-steps.ts";
export type { Step } from "./step.ts";
export { type CompletedStep, isCompleted, type StepResult } from "./step-result.ts";
