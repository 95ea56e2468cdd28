// The shrinking stages that reduce the cluster: fewer replicas, clients and cut links.
import type { Decision } from "../faults/decisions.ts";
import type { Scenario } from "../scenario.ts";
import { removeParts } from "./remove-parts.ts";
import type { Search, ShrinkSteps } from "./search.ts";

/** Removes replicas one at a time, starting with the last. */
export function* removeNodes(search: Search): ShrinkSteps<void> {
  for (const node of search.best.settings.nodes.toReversed()) {
    const { settings } = search.best;
    if (settings.voters.length === 1 && settings.voters.includes(node)) continue;
    yield* search.attempt(withoutNode(search.best, node));
    if (settings.voters.includes(node) && search.best.settings.voters.includes(node)) {
      yield* search.attempt(
        withVoters(
          search.best,
          settings.voters.filter((voter) => voter !== node),
        ),
      );
    }
  }
}

/** Removes idle clients and renumbers the others, and then tries fewer clients. */
export function* removeClients(search: Search): ShrinkSteps<void> {
  yield* search.attempt(withClients(search.best, activeClients(search.best)));
  for (const client of activeClients(search.best).toReversed()) {
    const others = activeClients(search.best).filter((other) => other !== client);
    const first = others[0];
    if (first !== undefined) yield* search.attempt(withClients(search.best, others, { rename: client, as: first }));
  }
}

/** Cuts fewer links. */
export function* removeCuts(search: Search): ShrinkSteps<void> {
  for (const [at, decision] of search.best.decisions.entries()) {
    if (decision.type !== "partition" || decision.cut.length < 2) continue;
    const cut = () => {
      const current = search.best.decisions[at];
      return current?.type === "partition" ? current.cut : [];
    };
    yield* removeParts(cut, (rest) => {
      const current = search.best.decisions[at];
      const decisions = search.best.decisions.map((each, index) => {
        return index === at && current?.type === "partition" ? { ...current, cut: rest } : each;
      });
      return search.attemptDecisions(decisions);
    });
  }
}

function withVoters(scenario: Scenario, voters: readonly string[]): Scenario {
  return { ...scenario, settings: { ...scenario.settings, voters } };
}

/** The scenario without a replica, and without the decisions that concern only it. */
function withoutNode(scenario: Scenario, removed: string): Scenario {
  const { settings, decisions } = scenario;
  const isKept = (id: string) => id !== removed;
  const clocks = Object.fromEntries(Object.entries(settings.clocks).filter(([id]) => isKept(id)));
  return {
    ...scenario,
    settings: { ...settings, nodes: settings.nodes.filter(isKept), voters: settings.voters.filter(isKept), clocks },
    decisions: decisions.flatMap((decision) =>
      withoutNodeIn(decision, removed, settings.nodes.find(isKept) ?? removed),
    ),
  };
}

function withoutNodeIn(decision: Decision, removed: string, other: string): readonly Decision[] {
  const touches = (link: string) => link.split(">").includes(removed);
  switch (decision.type) {
    case "operation":
      return [decision.node === removed ? { ...decision, node: other } : decision];
    case "partition":
      return [{ ...decision, cut: decision.cut.filter((link) => !touches(link)) }];
    case "message":
    case "clog":
      return touches(decision.link) ? [] : [decision];
    case "membership": {
      const changes = decision.changes.filter(({ id }) => id !== removed);
      return decision.node === removed || changes.length === 0 ? [] : [{ ...decision, changes }];
    }
    case "transfer":
      return decision.node === removed || decision.target === removed ? [] : [decision];
    case "request": {
      const named = "id" in decision.request ? decision.request.id : undefined;
      return decision.node === removed || named === removed ? [] : [decision];
    }
    case "watch":
      return [decision.node === removed ? { ...decision, node: other } : decision];
    case "outsiders": {
      const nodes = decision.nodes.filter(({ node }) => node !== removed);
      return nodes.length === 0 ? [] : [{ ...decision, nodes }];
    }
    default:
      return decision.node === removed ? [] : [decision];
  }
}

/** The clients that have operations, in order of their numbers. */
function activeClients({ decisions }: Scenario): readonly string[] {
  const names = decisions.flatMap((decision) => (decision.type === "operation" ? [decision.client] : []));
  const numberOf = (client: string) => Number(client.slice(1));
  return [...new Set(names)].sort((one, other) => numberOf(one) - numberOf(other));
}

/** Returns the scenario with only these clients, renumbered as c1, c2, ... */
function withClients(
  scenario: Scenario,
  clients: readonly string[],
  { rename, as }: { rename?: string; as?: string } = {},
): Scenario {
  const { settings, decisions } = scenario;
  const nameOf = (name: string) => {
    const index = clients.indexOf(name === rename && as !== undefined ? as : name);
    return index < 0 ? undefined : `c${index + 1}`;
  };
  const renamed = decisions.flatMap((decision): readonly Decision[] => {
    if (decision.type === "operation") return [{ ...decision, client: nameOf(decision.client) ?? "c1" }];
    if (decision.type !== "message" && decision.type !== "clog") return [decision];
    const ends = decision.link.split(">").map((end) => (end.startsWith("c") ? nameOf(end) : end));
    return ends.includes(undefined) ? [] : [{ ...decision, link: ends.join(">") }];
  });
  const count = Math.max(1, clients.length);
  return { ...scenario, settings: { ...settings, clients: { ...settings.clients, count } }, decisions: renamed };
}
