// The histories of all keys, as a B+ tree whose nodes summarize the keys below them.
//
// Problem: a deleted key stays in the index until a compaction, and every use of a lock or a queue leaves such a key.
// Stepping over all of them would make reads slow. So would counting the remaining keys one by one for each page of a
// paginated range.
//
// Idea: each node stores the number of live keys below it, and the last revision that created or deleted one of them. A
// read at that revision or later uses the count, and skips the node if the count is 0. A read therefore visits little
// more than the keys that it returns, and those that were created or deleted after its revision.
//
// B-tree libraries have no such summaries, and a second tree of only the live keys would take too much memory.
import { assert, type Steps } from "../../base/index.ts";
import { type KeyText, positionAmong } from "./bytes.ts";
import type { KeyHistory } from "./key-history.ts";

const CHILDREN_MAX = 32;
/** Two neighbours are merged if they have at most this many children together. */
const MERGED_MAX = 24;

/** Totals over the keys of a subtree. */
export interface Summary {
  /** The number of keys, including deleted keys that have not been compacted. */
  readonly size: number;
  /** The number of keys that exist now. */
  readonly liveKeys: number;
  /** No key was created or deleted after this revision. */
  readonly stableSince: number;
}

/** A walk over the keys from `from` (included) to `to` (excluded). */
export interface Walk {
  readonly from: KeyText;
  readonly to: KeyText;
  /** Whether to walk from the highest key to the lowest. */
  readonly isDescending?: boolean;
  /** The number of histories that may still be visited. The walk decrements it, and stops at 0. */
  visitsLeft: number;
  /** Stops the walk early if it returns true. It is called before each visit. */
  shouldStop?(): boolean;
  /** Whether to skip the keys of a subtree. It is called only for subtrees that lie entirely in the range. */
  canSkip?(summary: Summary): boolean;
  /** Called for each subtree that is skipped. */
  onSkip?(summary: Summary): void;
  visit(history: KeyHistory): void;
}

type Child = TreeNode | KeyHistory;

class TreeNode implements Summary {
  /** The children of a leaf are histories, and the children of an inner node are nodes. */
  readonly children: Child[];
  /** The lowest key of each child. Searching this copy saves a cache miss per comparison. */
  readonly keys: KeyText[];
  size = 0;
  liveKeys = 0;
  stableSince = 0;

  constructor(children: Child[]) {
    this.children = children;
    this.keys = children.map(({ key }) => key);
    for (const child of children) {
      if (child instanceof TreeNode) {
        this.size += child.size;
        this.liveKeys += child.liveKeys;
      } else {
        this.size++;
        if (child.isLive) this.liveKeys++;
      }
      this.stableSince = Math.max(this.stableSince, child.stableSince);
    }
  }

  /** The lowest key in this subtree, or "" for the root of an empty tree. */
  get key(): KeyText {
    return this.keys[0] ?? "";
  }

  /** Returns the position of the last child whose lowest key is at most `key`, or 0 if there is no such child. */
  positionOf(key: KeyText): number {
    return positionAmong(this.keys, key);
  }

  /** Replaces `count` children, without changing the summary. */
  splice(at: number, count: number, ...children: readonly Child[]): void {
    this.children.splice(at, count, ...children);
    this.keys.splice(at, count, ...children.map(({ key }) => key));
  }
}

export class HistoryTree {
  private root = new TreeNode([]);

  /** Bulk-loads a tree from batches of histories, one batch per step. The keys must ascend across all batches. */
  static *building(runs: Iterable<readonly KeyHistory[]>): Steps<HistoryTree> {
    let level: TreeNode[] = [];
    for (const run of runs) {
      if (level.length > 0) yield;
      level.push(...parentsOf(run));
    }
    while (level.length > 1) level = parentsOf(level);
    const tree = new HistoryTree();
    tree.root = level[0] ?? tree.root; // without any histories, the empty root stays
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

  /** Adds the history of a newly created key. The key must not be in the tree yet. */
  add(history: KeyHistory): void {
    const halves = insert(this.root, history);
    if (halves !== undefined) this.root = new TreeNode(halves);
  }

  /** Updates the summaries above a key that has just been deleted or re-created. */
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

  /**
   * Visits the keys of a range. Returns undefined if the walk is complete. If it stopped at its limit, returns the
   * bound with which to resume: the new `from` of an ascending walk, or the new `to` of a descending walk.
   */
  walk(walk: Walk): KeyText | undefined {
    return walk.from < walk.to ? walkBelow(this.root, walk, false) : undefined;
  }
}

/** Groups `children` under new parent nodes. The parents are filled completely, which takes the least memory. */
function parentsOf(children: readonly Child[]): TreeNode[] {
  const parents: TreeNode[] = [];
  for (let at = 0; at < children.length; at += CHILDREN_MAX)
    parents.push(new TreeNode(children.slice(at, at + CHILDREN_MAX)));
  return parents;
}

/** Inserts a history below `node`. If the node overflows, returns the two halves that must replace it. */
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
    // `node` is a leaf. The new key goes after `child`, unless it is the leaf's lowest key or the tree is empty.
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
    node.splice(at, 1);
    return;
  }
  remove(child, key);
  if (child.size === 0) {
    node.splice(at, 1);
    return;
  }
  node.keys[at] = child.key;
  mergeIfSmall(node, at);
  if (at > 0) mergeIfSmall(node, at - 1);
}

/** Merges the child at position `at` with its right neighbour, if together they are small enough. */
function mergeIfSmall(node: TreeNode, at: number): void {
  const left = node.children[at];
  const right = node.children[at + 1];
  if (!(left instanceof TreeNode && right instanceof TreeNode)) return;
  if (left.children.length + right.children.length > MERGED_MAX) return;
  node.splice(at, 2, new TreeNode(left.children.concat(right.children)));
}

/** Walks the subtree of `node`; see `HistoryTree.walk`. `endsInRange` means that all its keys are below `walk.to`. */
function walkBelow(node: TreeNode, walk: Walk, endsInRange: boolean): KeyText | undefined {
  const { children, keys } = node;
  const beginsInRange = node.key >= walk.from;
  if (beginsInRange && endsInRange && walk.canSkip?.(node)) {
    walk.onSkip?.(node);
    return undefined;
  }
  if (children.length === 0) return undefined; // the root of an empty tree
  // The positions of the first and the last child that may have keys in the range.
  const first = beginsInRange ? 0 : node.positionOf(walk.from);
  const last = endsInRange ? keys.length - 1 : node.positionOf(walk.to);
  const { isDescending = false } = walk;
  for (let step = 0; step <= last - first; step++) {
    const at = isDescending ? last - step : first + step;
    const child = children[at] as Child;
    if (child instanceof TreeNode) {
      const childEndsInRange = endsInRange || at < last;
      const resumeAt = walkBelow(child, walk, childEndsInRange);
      if (resumeAt !== undefined) return resumeAt;
      continue;
    }
    // Only the first and the last child can lie outside the range.
    if (at === first && child.key < walk.from) continue;
    if (at === last && child.key >= walk.to) continue;
    // Resume at this key. `to` is exclusive, so a descending walk needs the key's immediate successor.
    if (walk.visitsLeft <= 0 || walk.shouldStop?.()) return isDescending ? `${child.key}\0` : child.key;
    walk.visitsLeft--;
    walk.visit(child);
  }
  return undefined;
}
