// How far the heap may grow between two collections of its old space. V8's default suits a program that ends soon: up to four times what is alive.
// Under load a member then holds more garbage than keys. The space for new objects is limited in bin/keelson, because V8 fixes it at its start.
import { setFlagsFromString } from "node:v8";

/** With 50, and half the space for new objects, a busy member needs a fifth less memory, and a fifth more time per put. */
const GROWTH_PERCENT = 100;

/** Call it when the store has been read: until then, all that the heap holds is alive, and collections would be in vain. */
export function limitHeapGrowth(): void {
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
}
