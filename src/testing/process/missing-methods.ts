// Distinguishes a call to a method that a fake service lacks from other TypeErrors, which are application bugs.
import { currentIncarnation, type Incarnation } from "../../lab/engine/index.ts";

/** V8 doesn't name the method in its errors for `pool[name]()` and `pool.end.bind(pool)`. */
const INDIRECT_CALL = /\] is not a function|of undefined \(reading '(bind|call|apply)'\)/;

export class MissingMethods {
  readonly #names = new WeakMap<Incarnation, Set<string | symbol>>();

  /** Records reads of properties that `service` lacks. They remain undefined, so `pool.end?.()` still works. */
  observe(service: object): void {
    const get = (target: object, name: string | symbol, receiver: unknown): unknown => {
      const app = currentIncarnation();
      // `await` reads the property "then" of any object.
      if (app !== undefined && !(name in target) && name !== "then")
        this.#names.set(app, (this.#names.get(app) ?? new Set<string | symbol>()).add(name));
      return Reflect.get(target, name, receiver);
    };
    Object.setPrototypeOf(service, new Proxy({}, { get }));
  }

  /** Whether `app` got `error` by calling a missing method. */
  explains(app: Incarnation, error: unknown): boolean {
    const names = this.#names.get(app);
    const { name, message } = Object(error);
    if (names === undefined || name !== "TypeError") return false;
    const [, method = ""] = /([\w$]+) is not a function/.exec(message) ?? [];
    return names.has(method) || INDIRECT_CALL.test(message);
  }
}
