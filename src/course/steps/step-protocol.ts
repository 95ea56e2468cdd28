// The protocol of the replicas under test. Steps are written for the course's; any other is translated to that.
import type { Prng } from "../../base/index.ts";
import { type CourseAddress, clientIds, replicaIds } from "../protocol.ts";
import { randomKey, randomMid } from "../runner/config/schedule.ts";
import type { LineProtocol } from "../runner/processes/line-protocol.ts";
import type { Step } from "./step.ts";
import type { RequestTexts } from "./step-client.ts";

/** Every step has this many replicas, as the course's configs do. */
export const STEP_REPLICAS = 5;

/** Everything in which the steps differ between protocols. */
export interface StepProtocol {
  readonly replicas: readonly CourseAddress[];
  readonly clients: readonly CourseAddress[];
  /** The minimum time that a connected majority gets to make progress. */
  readonly progressMs: number;
  /** Whether the course's grader will judge these replicas, so that its limits matter. */
  readonly isGraded: boolean;
  requestTexts(random: Prng): RequestTexts;
  /** The translator for one attempt on processes. Without it, replicas speak the course's protocol over UDP. */
  newLines?(): LineProtocol;
  /** A step with this protocol's name and texts. */
  adapt(step: Step): Step;
  /** Sentences about the course's replicas, in this protocol's words. Empty if none of them applies. */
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
