// The status, health and hash of endpoints, as etcdctl prints them.

import { printable } from "../../../base/index.ts";
import {
  type HashKVResponse,
  HashKVResponseSchema,
  type StatusResponse,
  StatusResponseSchema,
} from "../../../protocol/etcd/proto/index.ts";
import { formatBytes, formatDuration } from "../units.ts";
import { jsonOf } from "./go-json.ts";
import { type Field, headerFields, type Rendering } from "./rendering.ts";

export interface EndpointStatusAnswer {
  readonly endpoint: string;
  readonly status: StatusResponse;
}

export interface EndpointHealth {
  readonly endpoint: string;
  readonly tookMs: number;
  /** Undefined if the endpoint is healthy. */
  readonly error: string | undefined;
}

export interface EndpointHash {
  readonly endpoint: string;
  readonly hash: HashKVResponse;
}

export function statusRendering(answers: readonly EndpointStatusAnswer[]): Rendering {
  return {
    simple: () => answers.map((answer) => `${statusColumns(answer).join(", ")}\n`).join(""),
    json: () =>
      answers.map(({ endpoint, status }) => ({ Endpoint: endpoint, Status: jsonOf(StatusResponseSchema, status) })),
    fields: () => ({ lists: answers.map(statusFields) }),
    rows: () => ({
      head: [
        "ENDPOINT",
        "ID",
        "VERSION",
        "DB SIZE",
        "IS LEADER",
        "IS LEARNER",
        "RAFT TERM",
        "RAFT INDEX",
        "RAFT APPLIED INDEX",
        "ERRORS",
      ],
      rows: answers.map(statusColumns),
      numbers: [3, 6, 7, 8],
    }),
  };
}

/** The simple format has only the healthy endpoints; the others go to standard error. */
export function healthRendering(answers: readonly EndpointHealth[]): Rendering {
  return {
    simple: () =>
      answers
        .filter(({ error }) => error === undefined)
        .map(healthLine)
        .join(""),
    json: () =>
      answers.map(({ endpoint, tookMs, error }) => ({
        endpoint,
        health: error === undefined,
        took: formatDuration(tookMs),
        ...(error === undefined ? {} : { error }),
      })),
    fields: () => ({
      lists: answers.map(({ endpoint, tookMs, error }): Field[] => [
        ["Endpoint", endpoint],
        ["Health", error === undefined],
        ["Took", { bare: formatDuration(tookMs) }],
        ["Error", { bare: error ?? "" }],
      ]),
    }),
    rows: () => ({
      head: ["ENDPOINT", "HEALTH", "TOOK", "ERROR"],
      rows: answers.map(({ endpoint, tookMs, error }) => [
        printable(endpoint),
        String(error === undefined),
        formatDuration(tookMs),
        printable(error ?? ""),
      ]),
      numbers: [2],
    }),
  };
}

export function healthLine({ endpoint, tookMs, error }: EndpointHealth): string {
  return error === undefined
    ? `${printable(endpoint)} is healthy: successfully committed proposal: took = ${formatDuration(tookMs)}\n`
    : `${printable(endpoint)} is unhealthy: failed to commit proposal: ${printable(error)}\n`;
}

export function hashesRendering(answers: readonly EndpointHash[]): Rendering {
  return {
    simple: () => answers.map(({ endpoint, hash }) => `${printable(endpoint)}, ${hash.hash}\n`).join(""),
    json: () =>
      answers.map(({ endpoint, hash }) => ({ Endpoint: endpoint, HashKV: jsonOf(HashKVResponseSchema, hash) })),
    fields: () => ({
      lists: answers.map(({ endpoint, hash }): Field[] => [
        ...headerFields(hash.header),
        ["Endpoint", endpoint],
        ["Hash", hash.hash],
      ]),
    }),
    rows: () => ({
      head: ["ENDPOINT", "HASH"],
      rows: answers.map(({ endpoint, hash }) => [printable(endpoint), String(hash.hash)]),
      numbers: [1],
    }),
  };
}

function statusColumns({ endpoint, status }: EndpointStatusAnswer): readonly string[] {
  const { header, leader, isLearner } = status;
  const memberId = header?.memberId ?? 0n;
  return [
    endpoint,
    memberId.toString(16),
    status.version,
    formatBytes(Number(status.dbSize)),
    String(leader === memberId),
    String(isLearner),
    String(status.raftTerm),
    String(status.raftIndex),
    String(status.raftAppliedIndex),
    status.errors.join(", "),
  ].map(printable);
}

function statusFields({ endpoint, status }: EndpointStatusAnswer): readonly Field[] {
  return [
    ...headerFields(status.header),
    ["Version", status.version],
    ["DBSize", status.dbSize],
    ["Leader", status.leader],
    ["IsLearner", status.isLearner],
    ["RaftIndex", status.raftIndex],
    ["RaftTerm", status.raftTerm],
    ["RaftAppliedIndex", status.raftAppliedIndex],
    ["Errors", { bare: `[${status.errors.join(" ")}]` }],
    ["Endpoint", endpoint],
  ];
}
