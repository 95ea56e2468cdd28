// The two transports of the client's suite: TCP on loopback, and streams in memory.
import type { Duplex } from "node:stream";
import { Cable } from "../../support/cable.ts";
import type { Transport } from "./testbed.ts";

export const overTcp: Transport = async ({ members }) => {
  const cables = await Promise.all(members.map(async (member) => await Cable.to(await member.listen())));
  const onAll = (action: "hold" | "release" | "cut") => () => {
    for (const cable of cables) cable[action]();
  };
  return {
    options: { endpoints: cables.map(({ endpoint }) => endpoint) },
    hold: onAll("hold"),
    release: onAll("release"),
    cut: onAll("cut"),
    [Symbol.asyncDispose]: async () => void (await Promise.all(cables.map((cable) => cable[Symbol.asyncDispose]()))),
  };
};

/** A transport over in-memory streams, which uses neither ports nor DNS. */
export const inMemory: Transport = async (cluster) => {
  const streams: Duplex[] = [];
  let isHeld = false;
  const holdOne = (stream: Duplex): void => stream.pause().cork();
  const cut = (): void => {
    for (const stream of streams.splice(0)) stream.destroy();
  };
  return {
    options: {
      endpoints: cluster.endpoints,
      dialer: (endpoint) => {
        const stream = cluster.dial(endpoint);
        streams.push(stream);
        if (isHeld) holdOne(stream);
        return stream;
      },
    },
    hold: () => {
      isHeld = true;
      for (const stream of streams) holdOne(stream);
    },
    release: () => {
      isHeld = false;
      for (const stream of streams) stream.resume().uncork();
    },
    cut,
    [Symbol.asyncDispose]: async () => cut(),
  };
};
