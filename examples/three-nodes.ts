// Three Raft nodes in one process: elect a leader, replicate a command, and read it back linearizably, also at a follower.
import { type Message, membershipOf, RaftNode } from "keelson/raft";

const ids = ["a", "b", "c"];
const membership = membershipOf(ids);
const nodes = new Map(ids.map((id) => [id, new RaftNode({ id, seed: 1 }, { membership }, 0)]));
const stores = new Map(ids.map((id) => [id, [] as string[]]));
const network: Message[] = [];
let now = 0;

/** Does what a node asks for. The order is the contract (docs/reference/raft.md). */
function run(id: string, node: RaftNode): void {
  while (node.hasReady()) {
    const ready = node.ready();
    network.push(...ready.messages); // 1. they promise nothing durable
    // 2. A real node writes ready.snapshot, ready.entries and ready.hardState to disk here, and syncs if ready.mustSync.
    network.push(...ready.messagesAfterPersist); // 3. votes and acknowledgements
    for (const entry of ready.committedEntries) {
      if (entry.type === "command") stores.get(id)?.push(new TextDecoder().decode(entry.command)); // 4. apply
    }
    // 5. Only now is the store as new as the reads need it.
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
leader()?.readIndex("the first read", now); // a read of its own needs a name of its own
settle();
find((node) => node.role === "follower")?.readIndex("the second read", now);
settle();
for (const [id, store] of stores) console.log(`${id} has applied: ${store}`);
