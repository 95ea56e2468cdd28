// The steps of the course: short tests that each stage one situation, in the order in which one builds Raft.
export { STEPS } from "./catalogue/index.ts";
export { protocolOf, stepsFor } from "./protocols.ts";
export { runSteps } from "./run-steps.ts";
export type { Step } from "./step.ts";
export { isJudged, type JudgedStep, type StepResult } from "./step-result.ts";
