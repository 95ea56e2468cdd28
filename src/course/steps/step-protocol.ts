// The protocol of the replicas under test. Steps use the course's protocol, and other protocols are translated to it.
import type { Prng } from "../../base/index.ts";
import { type CourseAddress, clientIds, replicaIds } from "../protocol.ts";
import { randomKey, randomMid } from "../runner/config/schedule.ts";
import type { LineProtocol } from "../runner/processes/line-protocol.ts";
import type { Step } from "./step.ts";
import type { RequestGenerator } from "./step-client.ts";

/** Every step has this many replicas, as the course's configs do. */
export const STEP_REPLICAS = 5;

/** The protocol-specific settings and behavior of the steps. */
export interface StepProtocol {
  readonly replicas: readonly CourseAddress[];
  readonly clients: readonly CourseAddress[];
  /** The minimum progress timeout for a connected majority. */
  readonly progressMs: number;
  /** Whether the limits of the course's grader apply to these replicas. */
  readonly isGraded: boolean;
  requestTexts(random: Prng): RequestGenerator;
  /** Creates the translator for one attempt. If absent, the replicas use the course's protocol over UDP. */
  newLines?(): LineProtocol;
  /** Returns the step with its name and texts adapted to this protocol. */
  adapt(step: Step): Step;
  /** Translates sentences to this protocol's terminology. Returns "" if none of them applies to this protocol. */
  reword(text: string): string;
}

/** The course's own protocol. */
export const COURSE_PROTOCOL: StepProtocol = {
  replicas: replicaIds(STEP_REPLICAS),
  clients: clientIds(STEP_REPLICAS),
  progressMs: 10_000,
  isGraded: true,
  requestTexts: (random) => ({
    key: () => randomKey(random),
    value: (length) => randomKey(random, length),
    mid: () => randomMid(random),
  }),
  adapt: (step) => step,
  reword: (text) => text,
};
