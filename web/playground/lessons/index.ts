// The lessons, in the order in which they build on each other.
import { election } from "./election.ts";
import { fencing } from "./fencing.ts";
import { figure8 } from "./figure-8.ts";
import type { Lesson } from "./lesson.ts";
import { logRepair } from "./log-repair.ts";
import { splitVote } from "./split-vote.ts";
import { staleRead } from "./stale-read.ts";

export type { Lesson } from "./lesson.ts";
export { LessonRun, type Progress } from "./lesson-run.ts";

export const lessons: readonly [Lesson, ...Lesson[]] = [election, splitVote, logRepair, figure8, staleRead, fencing];
