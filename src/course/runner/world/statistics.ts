// The counters of a run, and their final summary.
import { median, quantile } from "../../../base/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import type { Latency, Statistics } from "../result/result.ts";

/** The counters that are updated during a run. See Statistics for the meaning of each field. */
export class Counts {
  readonly leaders: CourseAddress[] = [];
  readonly messagesByType = new Map<string, number>();
  readonly messagesBySender = new Map<CourseAddress, number>();
  readonly hopLatenciesMs: number[] = [];
  readonly endToEndLatenciesMs: number[] = [];
  died = 0;
  killed = 0;
  restarted = 0;
  totalMessages = 0;
  lostByChance = 0;
  lostByPartition = 0;
  lostToDead = 0;
  blockedMessages = 0;
  messagesDuplicated = 0;
  messagesReordered = 0;
  bytesBetweenReplicas = 0;
  gets = 0;
  puts = 0;
  getsNotGenerated = 0;
  incorrect = 0;
  incorrectGets = 0;
  duplicates = 0;
  redirects = 0;
  getFailures = 0;
  putFailures = 0;
  /** The number of acknowledged puts, for the "state stored" check. */
  acknowledgedPuts = 0;

  /** Counts one message on its way to one receiver. */
  countMessage({ from, type, bytes }: { from: CourseAddress; type: string; bytes: number }): void {
    this.totalMessages++;
    this.bytesBetweenReplicas += bytes;
    this.messagesByType.set(type, (this.messagesByType.get(type) ?? 0) + 1);
    this.messagesBySender.set(from, (this.messagesBySender.get(from) ?? 0) + 1);
  }

  /** The final statistics. The clients supply the numbers of unanswered requests. */
  summarize({ unansweredGets, unansweredPuts }: { unansweredGets: number; unansweredPuts: number }): Statistics {
    return {
      leaders: this.leaders,
      died: this.died,
      killed: this.killed,
      totalMessages: this.totalMessages,
      droppedMessages: this.lostByChance + this.lostByPartition,
      blockedMessages: this.blockedMessages,
      gets: this.gets,
      puts: this.puts,
      getsNotGenerated: this.getsNotGenerated,
      incorrect: this.incorrect,
      incorrectGets: this.incorrectGets,
      duplicates: this.duplicates,
      redirects: this.redirects,
      getFailures: this.getFailures,
      putFailures: this.putFailures,
      unansweredGets,
      unansweredPuts,
      hopLatency: summarizeLatencies(this.hopLatenciesMs),
      endToEndLatency: summarizeLatencies(this.endToEndLatenciesMs),
      messagesLost: { byChance: this.lostByChance, byPartition: this.lostByPartition, toDead: this.lostToDead },
      messagesDuplicated: this.messagesDuplicated,
      messagesReordered: this.messagesReordered,
      messagesByType: Object.fromEntries(this.messagesByType),
      bytesBetweenReplicas: this.bytesBetweenReplicas,
      restarted: this.restarted,
    };
  }
}

/** Count, mean, median, 99th percentile and maximum of times in ms. */
export function summarizeLatencies(timesMs: readonly number[]): Latency {
  const sorted = timesMs.toSorted((one, other) => one - other);
  const sum = sorted.reduce((total, time) => total + time, 0);
  return {
    count: sorted.length,
    mean: sorted.length === 0 ? undefined : sum / sorted.length,
    median: median(sorted),
    p99: quantile(sorted, 0.99),
    max: sorted.at(-1),
  };
}
