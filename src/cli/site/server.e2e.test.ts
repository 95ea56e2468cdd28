import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { request } from "node:http";
import path from "node:path";
import { after, before, test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { type ServedSite, serveSite } from "./index.ts";

const directory = temporaryDirectory();
const file = path.join(directory, "a trace.jsonl");
let site: ServedSite;

before(async () => {
  writeFileSync(file, "first\n");
  site = await serveSite({ page: "trace.html", files: [file], fragment: "event=5" });
});
after(async () => {
  await site.close();
});

interface Answer {
  readonly status: number | undefined;
  readonly policy: string;
  readonly text: string;
}

function ask(url: URL | string, options: { method?: string; headers?: Record<string, string> } = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const asked = request(url, options, async (response) => {
      let text = "";
      for await (const piece of response.setEncoding("utf8")) text += piece;
      resolve({ status: response.statusCode, policy: String(response.headers["content-security-policy"]), text });
    });
    asked.on("error", reject).end();
  });
}

test("the site server listens on loopback, and its CSP allows only its own scripts", async () => {
  assert.match(site.url, /^http:\/\/127\.0\.0\.1:\d+\/trace\.html\?.*#event=5$/);
  const { status, policy, text } = await ask(site.url);
  assert.equal(status, 200);
  assert.match(policy, /default-src 'none'; script-src 'self';/);
  assert.match(text, /<script defer src="trace.js">/);
});

test("the site server names the trace file in the URL, and rereads the file for each request", async () => {
  const place = new URL(site.url).searchParams.get("file") ?? "";
  assert.equal((await ask(new URL(encodeURI(place), site.url))).text, "first\n");
  writeFileSync(file, "first\nsecond\n");
  assert.equal((await ask(new URL(encodeURI(place), site.url))).text, "first\nsecond\n");
});

test("the site server rejects a request with a foreign Host header", async () => {
  assert.equal((await ask(site.url, { headers: { host: "keelson.example:80" } })).status, 403);
});

test("the site server rejects unsupported methods and unknown paths", async () => {
  assert.equal((await ask(site.url, { method: "POST" })).status, 405);
  for (const name of ["package.json", "..%2fpackage.json", "files/1/x", "%"]) {
    assert.ok([400, 404].includes((await ask(new URL(`/${name}`, site.url))).status ?? 0), name);
  }
});

test("the site URL stays short with many files, and a course trace is named after its directory", async () => {
  const files = Array.from({ length: 1000 }, (_, seed) => path.join(directory, `crash-1-${seed}`, "trace.jsonl"));
  const many = await serveSite({ page: "trace.html", files });
  try {
    assert.equal((await ask(many.url)).status, 200);
    const list = await ask(new URL(new URL(many.url).searchParams.get("list") ?? "", many.url));
    assert.equal(JSON.parse(list.text)[999], "files/999/crash-1-999/trace.jsonl");
  } finally {
    await many.close();
  }
});
