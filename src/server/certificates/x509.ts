// Loads @peculiar/x509, the library that encodes certificates.

export type X509 = typeof import("@peculiar/x509");

/**
 * Loads the library on demand, because loading takes 0.3 s and requires a polyfill that modifies the global `Reflect`.
 */
export async function loadX509(): Promise<X509> {
  await import("reflect-metadata");
  return await import("@peculiar/x509");
}
