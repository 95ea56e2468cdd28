// All commands of the program, in the groups that `keelson --help` shows.
import type { CommandEntry } from "./command-entry.ts";
import { DATABASE_COMMANDS } from "./db/command-list.ts";

const SERVER_COMMANDS: readonly CommandEntry[] = [
  {
    name: "dev",
    summary: "run a three-member development cluster on this machine",
    load: async () => (await import("./server/commands/dev.ts")).devCommand(),
  },
  {
    name: "serve",
    summary: "run a cluster member, with etcd-compatible flags",
    load: async () => (await import("./server/commands/serve.ts")).serveCommand(),
  },
  {
    name: "cert",
    summary: "create, renew, revoke and inspect TLS certificates",
    load: async () => (await import("./server/commands/cert.ts")).certCommand(),
  },
];

const SIMULATION_COMMANDS: readonly CommandEntry[] = [
  {
    name: "simulate",
    summary: "run deterministic simulation tests with many random seeds",
    load: async () => (await import("./lab/commands/simulate.ts")).simulateCommand(),
  },
  {
    name: "merge",
    summary: "merge the reports of a sharded simulate or course run",
    load: async () => (await import("./lab/commands/merge.ts")).mergeCommand(),
  },
  {
    name: "shrink",
    summary: "reduce a failing simulation to a minimal scenario file",
    load: async () => (await import("./lab/commands/shrink.ts")).shrinkCommand(),
  },
  {
    name: "replay",
    summary: "run scenario files and check their outcomes",
    load: async () => (await import("./lab/commands/replay.ts")).replayCommand(),
  },
  {
    name: "playground",
    summary: "open an interactive simulated cluster in the browser",
    load: async () => (await import("./lab/commands/playground.ts")).playgroundCommand(),
  },
  {
    name: "check",
    summary: "check recorded histories for linearizability",
    load: async () => (await import("./lab/commands/check.ts")).checkCommand(),
  },
  {
    name: "trace",
    summary: "view, explain, print, summarize and convert event traces",
    load: async () => (await import("./lab/commands/trace.ts")).traceCommand(),
    subcommands: [
      {
        name: "view",
        summary: "open traces in the browser",
        load: async () => (await import("./lab/commands/trace-view.ts")).traceViewCommand(),
      },
      {
        name: "html",
        summary: "save a trace with its viewer as one HTML file",
        load: async () => (await import("./lab/commands/trace-html.ts")).traceHtmlCommand(),
      },
      {
        name: "why",
        summary: "explain the outcome of a run, or its state at a given time",
        load: async () => (await import("./lab/commands/trace-why.ts")).traceWhyCommand(),
      },
      {
        name: "print",
        summary: "print a trace in columns, one per node",
        load: async () => (await import("./lab/commands/trace-print.ts")).tracePrintCommand(),
      },
      {
        name: "stats",
        summary: "summarize events, messages, leaders and operations",
        load: async () => (await import("./lab/commands/trace-stats.ts")).traceStatsCommand(),
      },
      {
        name: "export",
        summary: "convert a trace to Mermaid, Perfetto or ShiViz",
        load: async () => (await import("./lab/commands/trace-export.ts")).traceExportCommand(),
      },
    ],
  },
];

const COURSE_COMMANDS: readonly CommandEntry[] = [
  {
    name: "course",
    summary: "run the course's tests against a replica written in any language",
    load: async () => (await import("./course/course.ts")).courseCommand(),
    subcommands: [
      {
        name: "steps",
        summary: "test a Raft implementation one rule at a time",
        load: async () => (await import("./course/course-steps.ts")).courseStepsCommand(),
      },
      {
        name: "shell",
        summary: "send requests to replicas by hand, kill them and partition them",
        load: async () => (await import("./course/course-shell.ts")).courseShellCommand(),
      },
      {
        name: "run",
        summary: "run a test config with the output format of the course's simulator",
        load: async () => (await import("./course/course-run.ts")).courseRunCommand(),
      },
      {
        name: "log",
        summary: "print the merged log of a run in columns, one per replica",
        load: async () => (await import("./course/course-log.ts")).courseLogCommand(),
      },
    ],
  },
];

/** The groups in the order of `keelson --help`. */
export const COMMAND_GROUPS: readonly { readonly heading: string; readonly entries: readonly CommandEntry[] }[] = [
  { heading: "Database:", entries: [...SERVER_COMMANDS, ...DATABASE_COMMANDS] },
  { heading: "Simulation and debugging:", entries: SIMULATION_COMMANDS },
  { heading: "Course:", entries: COURSE_COMMANDS },
];
