// A map from ranges of keys to values, which finds the ranges that contain a key without looking at the others.
//
// It is a treap (a randomized binary search tree), ordered by range start. Each node stores the highest range end in
// its subtree, so a search skips every subtree that ends before the key (Cormen et al., "Interval trees").
import { Prng, partitionPoint } from "../../../base/index.ts";
import type { KeyText } from "../bytes.ts";

/** The keys from `from` (included) to `to` (excluded). */
export interface Span {
  readonly from: KeyText;
  readonly to: KeyText;
}

interface TreapNode<Value> extends Span {
  readonly value: Value;
  /** A random number that keeps the tree balanced. Invariant: no child has a higher priority than its parent. */
  readonly priority: number;
  highestEnd: KeyText;
  left: Treap<Value>;
  right: Treap<Value>;
}

type Treap<Value> = TreapNode<Value> | undefined;

export class IntervalTree<Value> {
  private root: Treap<Value>;
  private readonly random = new Prng(1);

  get(span: Span): Value | undefined {
    let node = this.root;
    while (node !== undefined && !isSame(node, span)) node = precedes(span, node) ? node.left : node.right;
    return node?.value;
  }

  /** Adds a range, which must not be in the tree yet. */
  add({ from, to }: Span, value: Value): void {
    const node = { from, to, value, priority: this.random.float(), highestEnd: to, left: undefined, right: undefined };
    const { lower, upper } = split(this.root, node);
    this.root = join(join(lower, node), upper);
  }

  delete(span: Span): void {
    this.root = without(this.root, span);
  }

  clear(): void {
    this.root = undefined;
  }

  /** The values of the ranges that contain at least one of the sorted `keys`, each once. */
  containing(keys: readonly KeyText[]): Value[] {
    const found: Value[] = [];
    collect(this.root, { keys, found }, 0);
    return found;
  }
}

/**
 * Adds to `found` the values of all ranges in the subtree that contain one of `keys`. The keys before position `first`
 * are known to sort before every range in the subtree.
 */
function collect<Value>(
  node: Treap<Value>,
  search: { readonly keys: readonly KeyText[]; readonly found: Value[] },
  first: number,
): void {
  const { keys, found } = search;
  const lowest = keys[first];
  if (node === undefined || lowest === undefined || node.highestEnd <= lowest) return;
  collect(node.left, search, first);
  const candidateIndex = partitionPoint(keys.length, (at) => (keys[at] as KeyText) < node.from);
  const candidate = keys[candidateIndex]; // the lowest key at or after the start of this node's range
  if (candidate !== undefined && candidate < node.to) found.push(node.value);
  collect(node.right, search, candidateIndex);
}

function isSame(one: Span, other: Span): boolean {
  return one.from === other.from && one.to === other.to;
}

function precedes(one: Span, other: Span): boolean {
  return one.from === other.from ? one.to < other.to : one.from < other.from;
}

/** Splits a tree in two: the nodes that precede `span`, and all other nodes. */
function split<Value>(node: Treap<Value>, span: Span): { lower: Treap<Value>; upper: Treap<Value> } {
  if (node === undefined) return { lower: undefined, upper: undefined };
  if (precedes(node, span)) {
    const { lower, upper } = split(node.right, span);
    return { lower: link(node.left, node, lower), upper };
  }
  const { lower, upper } = split(node.left, span);
  return { lower, upper: link(upper, node, node.right) };
}

/** Joins two trees. All nodes of `lower` must precede all nodes of `upper`. */
function join<Value>(lower: Treap<Value>, upper: Treap<Value>): Treap<Value> {
  if (lower === undefined || upper === undefined) return lower ?? upper;
  return lower.priority > upper.priority
    ? link(lower.left, lower, join(lower.right, upper))
    : link(join(lower, upper.left), upper, upper.right);
}

function without<Value>(node: Treap<Value>, span: Span): Treap<Value> {
  if (node === undefined) return undefined;
  if (isSame(node, span)) return join(node.left, node.right);
  return precedes(span, node)
    ? link(without(node.left, span), node, node.right)
    : link(node.left, node, without(node.right, span));
}

/** Sets the children of `node`, recomputes its `highestEnd`, and returns the node. */
function link<Value>(left: Treap<Value>, node: TreapNode<Value>, right: Treap<Value>): TreapNode<Value> {
  node.left = left;
  node.right = right;
  node.highestEnd = node.to;
  if (left !== undefined && left.highestEnd > node.highestEnd) node.highestEnd = left.highestEnd;
  if (right !== undefined && right.highestEnd > node.highestEnd) node.highestEnd = right.highestEnd;
  return node;
}
