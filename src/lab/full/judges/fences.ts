// Checks that fencing tokens never decrease. This also checks mutual exclusion: if two clients use a lock at the same
// time, the client with the lower token reports it after the other client has reported the higher token.
import type { FenceSighting, RunEvidence } from "../evidence.ts";
import { secondsText } from "./calls.ts";

export function fencesOutOfOrder({ fences }: RunEvidence): readonly string[] {
  const bySeries = Map.groupBy(fences, ({ series }) => series);
  return [...bySeries].flatMap(([series, sightings]) =>
    sightings.flatMap((sighting, at) => {
      const before = sightings[at - 1];
      if (before === undefined || before.fence < sighting.fence) return [];
      if (before.fence === sighting.fence && before.app === sighting.app) return [];
      return [`${series}: ${sightingText(before)}, then ${sightingText(sighting)}`];
    }),
  );
}

function sightingText({ app, fence, at }: FenceSighting): string {
  return `${app} had fence ${fence} at ${secondsText(at)}`;
}
