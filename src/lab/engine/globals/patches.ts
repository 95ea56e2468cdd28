// Temporarily replaces properties of global objects, and restores them on disposal.
import { currentIncarnation, type Incarnation } from "../incarnation.ts";

// biome-ignore lint/suspicious/noExplicitAny: the parameters are those of whichever function is replaced
type Replacement = (incarnation: Incarnation, ...args: any[]) => unknown;
type AnyFunction = (this: unknown, ...args: unknown[]) => unknown;

export class Patches implements Disposable {
  readonly #restores = new DisposableStack();

  /** Defines a property, which may have been inherited. */
  define(owner: object, name: PropertyKey, descriptor: PropertyDescriptor): void {
    const original = Object.getOwnPropertyDescriptor(owner, name);
    Object.defineProperty(owner, name, {
      configurable: true,
      enumerable: original?.enumerable ?? false,
      ...descriptor,
    });
    this.#restores.defer(() => {
      if (original === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, original);
    });
  }

  /**
   * Replaces a method with the result of `wrap`. The replacement inherits the original function's properties, such as
   * `process.hrtime.bigint`.
   */
  wrap<Owner extends object>(owner: Owner, name: keyof Owner, wrap: (original: AnyFunction) => AnyFunction): void {
    const original = owner[name] as AnyFunction;
    this.define(owner, name, { value: Object.setPrototypeOf(wrap(original), original), writable: true });
  }

  /**
   * Replaces a method for callers inside a simulated process. Cluster members still get the original: they must not use
   * these globals, and an accidental use then shows up as a nondeterministic run.
   */
  replaceInSimulation<Owner extends object>(owner: Owner, name: keyof Owner, simulated: Replacement): void {
    this.wrap(owner, name, (original) => (...args) => {
      const incarnation = currentIncarnation();
      return incarnation === undefined || incarnation.kind === "member"
        ? original.apply(owner, args)
        : simulated(incarnation, ...args);
    });
  }

  [Symbol.dispose](): void {
    this.#restores.dispose();
  }
}
