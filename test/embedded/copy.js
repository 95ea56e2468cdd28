// One instance of a service, for hosts.e2e.test.ts. It writes keys until SIGTERM, prints the acknowledged keys, and
// lists all keys on request.
import { setTimeout as delay } from "node:timers/promises";
import { open } from "keelson/embedded";

const db = await open(JSON.parse(process.argv[2]));
db.failed.addEventListener("abort", () => process.exit(1));
process.on("SIGTERM", () => db.stop().then(() => process.exit(0)));
process.stdin.on("data", list);
console.log("open");

for (let count = 0; ; count++) {
  const key = `key/${process.pid}/${count}`;
  await db.put(key, "").then(
    () => console.log(`acknowledged ${key}`),
    () => undefined, // no leader, or an unknown outcome
  );
  await delay(20);
}

async function list() {
  const found = await db.get("key/", { prefix: true }).catch(() => undefined);
  if (found === undefined) return await delay(20).then(list);
  console.log(`keys ${found.kvs.map(({ key }) => Buffer.from(key)).join(" ")}.`);
}
