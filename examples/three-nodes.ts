// Three Raft nodes in one process: elect a leader, replicate a command, and read it back linearizably, also at a follower.
import { type Message, membershipOf, RaftNode } from "keelson/raft";

const ids = ["a", "b", "c"];
const membership = membershipOf(ids);
const nodes = new Map(ids.map((id) => [id, new RaftNode({ id, seed: 1 }, { membership }, 0)]));
const stores = new Map(ids.map((id) => [id, [] as string[]]));
const network: Message[] = [];
let now = 0;

/** Processes a node's Ready batches. The steps must run in this order (see docs/reference/raft.md). */
function run(id: string, node: RaftNode): void {
  while (node.hasReady()) {
    const ready = node.ready();
    network.push(...ready.messages); // 1. these may be sent before persisting
    // 2. A real node writes ready.snapshot, ready.entries and ready.hardState to disk here, and syncs if ready.mustSync.
    network.push(...ready.messagesAfterPersist); // 3. votes and acknowledgements
    for (const entry of ready.committedEntries) {
      if (entry.type === "command") stores.get(id)?.push(new TextDecoder().decode(entry.command)); // 4. apply
    }
    // 5. Serve reads only after the committed entries have been applied.
    for (const read of ready.readStates) console.log(`${id} may serve ${read.context}: ${stores.get(id)}`);
    node.advance(ready); // 6.
  }
}

/** Delivers messages until none is left. */
function settle(): void {
  for (const [id, node] of nodes) run(id, node);
  for (let message = network.shift(); message; message = network.shift()) {
    const node = nodes.get(message.to);
    node?.step(message, now);
    if (node) run(message.to, node);
  }
}

const find = (isWanted: (node: RaftNode) => boolean) => [...nodes.values()].find(isWanted);
const leader = () => find((node) => node.role === "leader");
for (; leader() === undefined; now += 100) {
  for (const node of nodes.values()) node.tick(now);
  settle();
}
console.log(`${leader()?.leader} leads term ${leader()?.term}`);

leader()?.propose(new TextEncoder().encode("hello"), now);
leader()?.readIndex("the first read", now); // each read needs a unique context
settle();
find((node) => node.role === "follower")?.readIndex("the second read", now);
settle();
for (const [id, store] of stores) console.log(`${id} has applied: ${store}`);
