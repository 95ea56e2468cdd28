// `keelson/testing`: runs a program's own code, with the real client and real members, in virtual time and under faults
// drawn from a seed.
/// <reference types="node" preserve="true" />

export type {
  AppContext,
  AppOptions,
  ChaosKind,
  CompleteSimulation,
  ExtendedSimulation,
  Fault,
  FaultKind,
  PassedSeed,
  Remote,
  ServiceOptions,
  Simulation,
  SimulationOptions,
  SimulationResult,
  Stop,
} from "../lab/engine/simulation/index.ts";
export { simulate } from "./simulate.ts";
