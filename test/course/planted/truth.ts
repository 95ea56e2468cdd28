// Records the ground truth inside the test replicas, and checks the statements of a diagnosis against it.
import type { Entry, Request } from "./rpcs.ts";

export type Role = "follower" | "candidate" | "leader";

export interface Truth {
  /** Granted votes, the candidates' own included. */
  readonly votes: { voter: string; candidate: string; term: number }[];
  /** Won elections, with the winner's log at that moment. */
  readonly elections: { leader: string; term: number; voters: readonly string[]; log: readonly Entry[] }[];
  /** Every `ok` to a client, with the followers that had confirmed the request's entry to its sender. */
  readonly answers: { replica: string; request: Request; role: Role; confirmers: readonly string[] }[];
}

/** A kind of statement about the replicas' internal state. The pattern's capture groups are passed to `holds`. */
interface Claim {
  readonly pattern: RegExp;
  holds(truth: Truth, ...words: (string | undefined)[]): boolean;
}

export const CLAIMS: Readonly<Record<string, Claim>> = {
  leadership: {
    pattern: /(\d{4}) (?:began to lead|had led|led|had replaced it)(?: in term (\d+))?/g,
    holds: (truth, leader, term) => electionsOf(truth, leader, term).length > 0,
  },
  candidacy: {
    pattern: /(\d{4}) asked for votes(?: in term (\d+))?/g,
    holds: (truth, candidate, term) => votersOf(truth, candidate, term).some((voter) => voter === candidate),
  },
  vote: {
    pattern: /(\d{4})(?:, [^,.]*,)? voted for (\d{4})(?: in term (\d+))?/g,
    holds: (truth, voter, candidate, term) => votersOf(truth, candidate, term).some((each) => each === voter),
  },
  "too few votes": {
    pattern: /(\d{4}) began to lead(?: in term (\d+))? at [\d.]+ s, when only ([^.]*) could have voted/g,
    holds: (truth, leader, term, named = "") =>
      electionsOf(truth, leader, term).some(({ voters }) => voters.every((voter) => named.includes(voter))),
  },
  "missing entry": {
    pattern: /the put #(\w+) at [\d.]+ s\. (\d{4}) began to lead(?: in term (\d+))? at [\d.]+ s\. It had not received/g,
    holds: (truth, mark = "", leader, term) =>
      electionsOf(truth, leader, term).some(({ log }) => !log.some(({ request }) => request?.MID.startsWith(mark))),
  },
  answer: {
    pattern: /(\d{4}) (?:answered|acknowledged) the (get|put) #(\w+)/g,
    holds: (truth, replica, type, mark) => answerOf(truth, replica, mark)?.request.type === type,
  },
  "too few confirmations": {
    pattern: /(\d{4}) acknowledged the put #(\w+) at [\d.]+ s, when ([^.]*) could have confirmed it/g,
    holds: (truth, replica, mark, named = "") =>
      answerOf(truth, replica, mark)?.confirmers.every((follower) => named.includes(follower)) ?? false,
  },
  "read at a follower": {
    pattern: /(\d{4}) answered the get #(\w+).* \1 was not acting as the leader/g,
    holds: (truth, replica, mark) => (answerOf(truth, replica, mark)?.role ?? "leader") !== "leader",
  },
};

/** The claims that a text makes, each with whether it is true. */
export function claimsIn(text: string, truth: Truth): { name: string; quote: string; isTrue: boolean }[] {
  return Object.entries(CLAIMS).flatMap(([name, { pattern, holds }]) =>
    [...text.matchAll(pattern)].map(([quote, ...words]) => ({ name, quote, isTrue: holds(truth, ...words) })),
  );
}

function electionsOf({ elections }: Truth, leader: string | undefined, term: string | undefined) {
  return elections.filter((election) => election.leader === leader && isIn(term, election));
}

function votersOf({ votes }: Truth, candidate: string | undefined, term: string | undefined): readonly string[] {
  return votes.filter((vote) => vote.candidate === candidate && isIn(term, vote)).map(({ voter }) => voter);
}

/** Whether the term in a statement matches. A statement without a term matches every term. */
function isIn(named: string | undefined, { term }: { readonly term: number }): boolean {
  return named === undefined || Number(named) === term;
}

/** Finds a response by the MID prefix that the diagnosis uses as a label. */
function answerOf({ answers }: Truth, replica: string | undefined, mark = "") {
  return answers.find((answer) => answer.replica === replica && answer.request.MID.startsWith(mark));
}
