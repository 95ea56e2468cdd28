// Runs as a visitor of the playground makes them: a few long faults, requests and membership changes.
import { Prng } from "../../../../src/base/index.ts";
import type { Scenario } from "../../../../src/lab/simulator/index.ts";
import { readLink } from "../../../../web/playground/link.ts";
import { SIZES, scenarioFor } from "../../../../web/playground/plan.ts";

const ACTIONS = 20;
/** The pause before an action. Some actions coincide, and some faults outlast many election timeouts. */
const GAPS_MS = [0, 3, 30, 150, 450, 700, 1500, 12_000];

/** The run of a playground link, up to the link's time. */
export async function scenarioOfLink(link: string): Promise<Scenario> {
  const { plan, at, unrecognized } = await readLink(link);
  if (unrecognized.length > 0) throw new RangeError(`${link} has unrecognized parts: ${unrecognized.join()}`);
  return scenarioFor(plan, at);
}

/** A playground link with random actions. */
export function randomLink(seed: string): string {
  const prng = new Prng(`link ${seed}`);
  const size = prng.pick(SIZES);
  const members = Array.from({ length: size }, (_, index) => `a${index + 1}`);
  const actions: string[] = [];
  let at = 500;
  const after = (from: number) => from + Math.round(prng.pick(GAPS_MS) * prng.float());
  for (let count = 0; count < ACTIONS; count++) {
    at = after(at);
    const [one, other] = prng.shuffle(members);
    const [action, ending] = prng.pick([
      [`crash:${one}`, `restart:${one}`],
      [`pause:${one}`, `resume:${one}`],
      [`cut:${one}`, "heal:all"],
      [`cut:${one}+${other}`, "heal:all"],
      [`cut:${one}>${other}`, "heal:all"],
      [`campaign:${one}`],
      [`lead:${one}:${other}`],
      [`put:${one}:k0:v${count}`],
      [`get:${one}:k0`],
      [`add:${one}:a${size + 1}`, `promote:${other}:a${size + 1}`],
      [`remove:${one}:a1`],
    ]);
    actions.push(`${action}@${at}`, ...(ending === undefined ? [] : [`${ending}@${after(after(at + 1))}`]));
  }
  return `#seed=${seed}&members=${size}&writer=1&at=${at + 3000}&do=${actions.join(",")}`;
}
