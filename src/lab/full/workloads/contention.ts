// A workload in which clients of different members change a one-bit register (registers.ts) concurrently. They read it
// immediately after each change, so a member that responds from local state returns stale data even without faults.
import { IndeterminateError, RpcError } from "../../../client/index.ts";
import type { RegisterName } from "../plan.ts";
import type { RunStage } from "../stage.ts";
import { GUEST, REGISTERS, type RegisterAccess, type RegisterCaller } from "./registers.ts";

const REQUEST_TIMEOUT_MS = 2000;
/** The mean number of rounds in a run. Each write of unknown outcome widens the checker's search. */
const ROUNDS = 8;

interface Attempt {
  readonly register: RegisterName;
  readonly name: string;
  readonly access: RegisterAccess;
  /** The value that the call writes, or undefined for a read. */
  readonly newValue?: boolean;
}

export async function contendFor(stage: RunStage, register: RegisterName): Promise<void> {
  const { run, plan } = stage;
  const { set, clear, reads } = REGISTERS[register];
  const random = run.random("contention");
  const callers = stage.initialMembers.map((member): RegisterCaller => {
    const options = { members: [member], requestTimeoutMs: REQUEST_TIMEOUT_MS, waitsForLeader: random.chance(0.5) };
    return {
      stage,
      root: stage.connect("root", options),
      guest: stage.connect(undefined, { ...options, credentials: GUEST }),
    };
  });
  const read = (caller: RegisterCaller): Promise<void> => {
    const [name, access] = random.pick(Object.entries(reads));
    return record(caller, { register, name, access });
  };
  const changeAndRead = async (newValue: boolean): Promise<void> => {
    const change = newValue ? { name: "set", access: set } : { name: "clear", access: clear };
    await record(random.pick(callers), { register, newValue, ...change });
    await Promise.all(random.shuffle(callers).slice(0, 2).map(read));
  };
  // A round doesn't wait for the previous round, whose calls may be stuck at a member without a majority.
  const rounds: Promise<void>[] = [];
  for (let newValue = true; stage.phase === "faults"; newValue = !newValue) {
    rounds.push(changeAndRead(newValue));
    if (random.chance(0.3)) rounds.push(changeAndRead(random.chance(0.5)), read(random.pick(callers)));
    await run.sleep((2 * random.float() * plan.faultsMs) / ROUNDS);
  }
  await Promise.all(rounds);
  for (const { root, guest } of callers) {
    root.close();
    guest.close();
  }
}

/**
 * Makes a call and records it. A rejected change is not recorded, so if it was applied anyway, later reads fail the
 * check.
 */
async function record(caller: RegisterCaller, { register, name, access, newValue }: Attempt): Promise<void> {
  const { stage } = caller;
  const { run, evidence, counts, plan } = stage;
  const call = { register, name, newValue, invokedAt: run.nowMs };
  try {
    const found = await access(caller);
    if (found !== undefined || newValue !== undefined) evidence.registerCalls.push({ ...call, found, at: run.nowMs });
    counts["contended calls of other services"]++;
  } catch (error) {
    if (error instanceof IndeterminateError && newValue !== undefined) evidence.registerCalls.push(call);
    // A renewal that times out cancels its stream.
    if (error instanceof RpcError && error.code === "cancelled" && !plan.isFaultFree) return;
    stage.noteError(error, ...(REGISTERS[register].refusals ?? []), ...stage.expectedStreamErrors);
  }
}
