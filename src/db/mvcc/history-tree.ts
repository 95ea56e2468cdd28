// The histories of all keys, as a B+ tree whose nodes summarize the keys below them.
//
// Problem: a deleted key stays in the index until a compaction, and a lock or a queue leaves one with every use. A
// reader must not step over each of them. Nor may each page of a list count all remaining keys one by one.
//
// Idea: a node knows how many of its keys exist, and the revision since which that has been so. A reader at that
// revision or later takes the count, and skips the node if it is 0. So a reader only pays for the keys that it wants,
// and for those that were created or deleted after its revision.
//
// No library has such summaries. A second tree of the existing keys would take memory that a full store doesn't have.
import { assert, type Steps } from "../../base/index.ts";
import type { KeyText } from "./bytes.ts";
import type { KeyHistory } from "./key-history.ts";

const CHILDREN_MAX = 32;
/** Two neighbours are merged if they have at most this many children together. */
const MERGED_MAX = 24;

/** The summary of some neighbouring keys. */
export interface Summary {
  /** The keys that have a history. */
  readonly size: number;
  /** The keys that exist now. */
  readonly liveKeys: number;
  /** No key was created or deleted after this revision. */
  readonly stableSince: number;
}

/** A walk over the keys from `from` (included) to `to` (excluded). */
export interface Walk {
  readonly from: KeyText;
  readonly to: KeyText;
  /** From the highest key to the lowest. */
  readonly isDescending?: boolean;
  /** How many histories it may still visit. */
  left: number;
  /** Receives keys that all lie in the range. True: their summary suffices, so they aren't visited. */
  skips(summary: Summary): boolean;
  visit(history: KeyHistory): void;
}

type Child = TreeNode | KeyHistory;

class TreeNode implements Summary {
  /** All histories, or all nodes. */
  readonly children: Child[];
  /** Invariant: the lowest key of each child. Searching them here saves a cache miss per comparison. */
  readonly keys: KeyText[];
  size = 0;
  liveKeys = 0;
  stableSince = 0;

  constructor(children: Child[]) {
    this.children = children;
    this.keys = children.map(({ key }) => key);
    for (const child of children) {
      this.size += child instanceof TreeNode ? child.size : 1;
      this.liveKeys += child instanceof TreeNode ? child.liveKeys : Number(child.isLive);
      this.stableSince = Math.max(this.stableSince, child.stableSince);
    }
  }

  get key(): KeyText {
    return this.keys[0] ?? "";
  }

  /** The position of the last child that begins at or below `key`, or else 0. */
  positionOf(key: KeyText): number {
    const { keys } = this;
    let low = 1;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((keys[middle] as KeyText) <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** Replaces `count` children, without changing the summary. */
  splice(at: number, count: number, ...children: readonly Child[]): void {
    this.children.splice(at, count, ...children);
    this.keys.splice(at, count, ...children.map(({ key }) => key));
  }
}

export class HistoryTree {
  private root = new TreeNode([]);

  /** Builds a tree from runs of histories that are all in order, one run per step. */
  static *building(runs: Iterable<readonly KeyHistory[]>): Steps<HistoryTree> {
    let level: TreeNode[] = [];
    for (const run of runs) {
      if (level.length > 0) yield;
      level.push(...parentsOf(run));
    }
    while (level.length > 1) level = parentsOf(level);
    const tree = new HistoryTree();
    tree.root = level[0] ?? tree.root;
    return tree;
  }

  get summary(): Summary {
    return this.root;
  }

  get(key: KeyText): KeyHistory | undefined {
    let found: Child | undefined = this.root;
    while (found instanceof TreeNode) found = found.children[found.positionOf(key)];
    return found?.key === key ? found : undefined;
  }

  /** Adds the history of a key that had none, and has just been created. */
  add(history: KeyHistory): void {
    const halves = insert(this.root, history);
    if (halves !== undefined) this.root = new TreeNode(halves);
  }

  /** The key of this history has just been deleted, or created again. */
  existenceChanged({ key, isLive, stableSince }: KeyHistory): void {
    let node: Child | undefined = this.root;
    for (; node instanceof TreeNode; node = node.children[node.positionOf(key)]) {
      node.liveKeys += isLive ? 1 : -1;
      node.stableSince = stableSince;
    }
  }

  /** Removes the history of a deleted key. */
  remove(key: KeyText): void {
    remove(this.root, key);
    while (this.root.children.length === 1 && this.root.children[0] instanceof TreeNode)
      this.root = this.root.children[0];
  }

  /** Returns the `from` of the remaining keys (their `to`, if it descends), or undefined at the end. */
  walk(walk: Walk): KeyText | undefined {
    return walk.from < walk.to ? walkBelow(this.root, walk, false) : undefined;
  }
}

/** Full nodes take the least memory. */
function parentsOf(children: readonly Child[]): TreeNode[] {
  const parents: TreeNode[] = [];
  for (let at = 0; at < children.length; at += CHILDREN_MAX)
    parents.push(new TreeNode(children.slice(at, at + CHILDREN_MAX)));
  return parents;
}

/** Returns the two nodes that replace `node`, if it has grown too large. */
function insert(node: TreeNode, history: KeyHistory): TreeNode[] | undefined {
  const { children, keys } = node;
  const at = node.positionOf(history.key);
  const child = children[at];
  node.size++;
  node.liveKeys++;
  node.stableSince = history.stableSince;
  if (child instanceof TreeNode) {
    const halves = insert(child, history);
    if (halves !== undefined) node.splice(at, 1, ...halves);
    else keys[at] = child.key;
  } else {
    const place = child !== undefined && child.key < history.key ? at + 1 : at;
    children.splice(place, 0, history);
    keys.splice(place, 0, history.key);
  }
  if (children.length <= CHILDREN_MAX) return undefined;
  const half = CHILDREN_MAX / 2;
  return [new TreeNode(children.slice(0, half)), new TreeNode(children.slice(half))];
}

function remove(node: TreeNode, key: KeyText): void {
  const at = node.positionOf(key);
  const child = node.children[at];
  node.size--;
  if (!(child instanceof TreeNode)) {
    assert(child?.key === key && !child.isLive, "only the history of a deleted key is removed");
    return node.splice(at, 1);
  }
  remove(child, key);
  if (child.size === 0) return node.splice(at, 1);
  node.keys[at] = child.key;
  mergeIfSmall(node, at);
  if (at > 0) mergeIfSmall(node, at - 1);
}

/** Merges the child at `at` with the next one. */
function mergeIfSmall(node: TreeNode, at: number): void {
  const [one, next] = [node.children[at], node.children[at + 1]];
  if (one instanceof TreeNode && next instanceof TreeNode && one.children.length + next.children.length <= MERGED_MAX)
    node.splice(at, 2, new TreeNode(one.children.concat(next.children)));
}

/** `endsInRange`: all keys of the node are known to lie below `walk.to`. */
function walkBelow(node: TreeNode, walk: Walk, endsInRange: boolean): KeyText | undefined {
  const { children, keys } = node;
  const beginsInRange = node.key >= walk.from;
  if (beginsInRange && endsInRange && walk.skips(node)) return undefined;
  const first = beginsInRange ? 0 : node.positionOf(walk.from);
  const last = endsInRange ? keys.length - 1 : node.positionOf(walk.to);
  const { isDescending = false } = walk;
  for (let step = 0; first + step <= last && step < children.length; step++) {
    const at = isDescending ? last - step : first + step;
    const child = children[at] as Child;
    if (child instanceof TreeNode) {
      const next = walkBelow(child, walk, endsInRange || at < last);
      if (next !== undefined) return next;
    } else if ((at > first || child.key >= walk.from) && (at < last || child.key < walk.to)) {
      if (walk.left-- <= 0) return isDescending ? `${child.key}\0` : child.key;
      walk.visit(child);
    }
  }
  return undefined;
}
