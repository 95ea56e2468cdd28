// An app with common libraries at their default settings.
import fastify from "fastify";
import { Client } from "keelson";
import { nanoid } from "nanoid";
import cron from "node-cron";
import pino from "pino";
import { v7 } from "uuid";

const client = new Client({ endpoints: ["127.0.0.1:1"] });
const runCoordinator = { shouldRun: async (key) => (await client.once(`cron/${key}`, () => {})).ran };
cron.schedule("* * * * * *", () => client.put("tick", new Date().toISOString()), {
  name: "tick",
  distributed: true,
  runCoordinator,
});

let count = 0;
const server = fastify({ logger: true });
server.get("/", async () => {
  await client.put(`orders/${nanoid()}`, v7());
  return { count: ++count };
});
await server.listen({ port: 3000 });
pino().info("started");
