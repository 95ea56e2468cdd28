// Byte strings written as text, one character per byte.

export const bytes = (text: string): Uint8Array<ArrayBuffer> => Uint8Array.from(Buffer.from(text, "latin1"));
export const text = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString("latin1");
