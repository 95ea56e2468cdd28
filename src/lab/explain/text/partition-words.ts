// A network partition in words.
import type { PartitionView, TraceNodeId } from "../../trace/index.ts";
import { cutOffAmong, isCut } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { type Phrase, say } from "./phrase.ts";
import { listText } from "./words.ts";

/**
 * Names the replicas that are cut off: "n1 and n2 are cut off". If only single links are cut, names the replica that
 * they share.
 */
export function partitionWords(recording: Recording, partition: PartitionView, ms: number): Phrase {
  const { groups } = partition;
  if (groups.length < 2) return linkWords(partition, recording.replicas);
  const isolated = cutOffAmong(partition, groups.flat(), recording.membershipAt(ms));
  if (isolated.length === groups.flat().length)
    return say`the network splits into ${groups.length} parts, and no member reaches a majority`;
  return say`${listText(isolated)} ${isolated.length === 1 ? "is" : "are"} cut off`;
}

function linkWords(partition: PartitionView, replicas: readonly TraceNodeId[]): Phrase {
  const links = replicas.flatMap((from) =>
    replicas.filter((to) => isCut(partition, from, to)).map((to) => ({ from, to })),
  );
  const centre = replicas.find((id) => links.every(({ from, to }) => from === id || to === id));
  if (links.length === 0) return say`all links work again`;
  if (centre === undefined) {
    const oneWay = links.filter(({ from, to }) => !isCut(partition, to, from)).length;
    const count = (links.length + oneWay) / 2;
    if (oneWay === 0) return say`${count} links are cut`;
    const remark = oneWay === count ? "each in one direction" : `${oneWay} in one direction only`;
    return say`${count} links are cut, ${remark}`;
  }
  const inboundCut = links.filter(({ to }) => to === centre).map(({ from }) => from);
  const outboundCut = links.filter(({ from }) => from === centre).map(({ to }) => to);
  const both = inboundCut.filter((id) => outboundCut.includes(id));
  const [inboundOnly, outboundOnly] = [inboundCut, outboundCut].map((ids) => ids.filter((id) => !both.includes(id)));
  const parts = [
    ...(both.length > 0 ? [`${centre} loses its ${both.length === 1 ? "link" : "links"} to ${listText(both)}`] : []),
    ...(inboundOnly !== undefined && inboundOnly.length > 0
      ? [`${centre} no longer hears ${listText(inboundOnly)}`]
      : []),
    ...(outboundOnly !== undefined && outboundOnly.length > 0
      ? [`${listText(outboundOnly)} no longer ${outboundOnly.length === 1 ? "hears" : "hear"} ${centre}`]
      : []),
  ];
  return say`${parts.join("; ")}`;
}
