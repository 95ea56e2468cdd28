// V8's defaults suit a page in a browser. These suit a member. The space for new objects is limited in bin/keelson, because V8 fixes it at its start.
import { setFlagsFromString } from "node:v8";

const FLAGS = [
  // How far the heap grows between two collections of its old space; the default is up to 300. With 50, and half the space for new objects, a busy
  // member needs a fifth less memory, and a fifth more time per put.
  "--heap-growing-percent=100",
  // After a burst of requests, V8 would make their objects in the old space from then on. There they keep all that they refer to alive.
  "--no-allocation-site-pretenuring",
  // The default is 3,000 calls. Then hundreds of functions are optimized at once in the first seconds under load, on the cores that serve it.
  "--invocation-count-for-turbofan=20000",
];

/** Call it when the store has been read: until then, all that the heap holds is alive, and collections would be in vain. */
export function configureV8(): void {
  for (const flag of FLAGS) setFlagsFromString(flag);
}
