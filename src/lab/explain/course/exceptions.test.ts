// Tests the parsing of stack traces from several language runtimes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Exceptions } from "./exceptions.ts";

const PRINTED = {
  "Python, innermost frame last": [
    `Traceback (most recent call last):
  File "/home/x/kv.py", line 12, in <module>
    run()
  File "/home/x/kv.py", line 93, in on_append
    del store[key]
        ~~~~~^^^^^
KeyError: 'K'`,
    "KeyError: 'K' (kv.py, line 93, in on_append)",
  ],
  "Python, syntax error": [
    `  File "/home/x/kv.py", line 20
    self.commit = = 0
                  ^
SyntaxError: invalid syntax`,
    "SyntaxError: invalid syntax (kv.py, line 20)",
  ],
  Node: [
    `/home/x/kv.js:12
    throw new TypeError("no entry");
    ^

TypeError: no entry
    at put (/home/x/kv.js:12:11)
    at Object.<anonymous> (/home/x/kv.js:20:1)

Node.js v24.21.0`,
    "TypeError: no entry (kv.js, line 12, in put)",
  ],
  "Node, without an application frame": [
    `Error: send EMSGSIZE 127.0.0.1:52902
    at doSend (node:dgram:727:16)

Node.js v24.21.0`,
    "Error: send EMSGSIZE 127.0.0.1:52902 (undefined)",
  ],
  "Node, at the top level of a module": [
    `ReferenceError: x is not defined
    at file:///home/x/kv.mjs:3:1`,
    "ReferenceError: x is not defined (kv.mjs, line 3)",
  ],
  "Node, syntax error in a required file": [
    `/home/x/my kv/log.js:2
let b = = 2;
        ^

SyntaxError: Unexpected token '='
    at wrapSafe (node:internal/modules/cjs/loader:1804:18)
    at Object.<anonymous> (/home/x/my kv/kv.js:1:1)

Node.js v24.21.0`,
    "SyntaxError: Unexpected token '=' (log.js, line 2)",
  ],
  "Node, syntax error in a module": [
    `file:///home/x/kv.mjs:2
let b = = 2;
        ^

SyntaxError: Unexpected token '='
    at compileSourceTextModule (node:internal/modules/esm/utils:318:16)

Node.js v24.21.0`,
    "SyntaxError: Unexpected token '=' (kv.mjs, line 2)",
  ],
  "Node, invalid JSON": [
    `<anonymous_script>:1
{


SyntaxError: Expected property name or '}' in JSON at position 1 (line 1 column 2)
    at JSON.parse (<anonymous>)
    at receive (/home/x/kv.js:7:6)`,
    "SyntaxError: Expected property name or '}' in JSON at position 1 (line 1 column 2) (kv.js, line 7, in receive)",
  ],
  Java: [
    `Exception in thread "main" java.lang.IllegalStateException: no entry
	at Replica.put(Replica.java:12)
	at Replica.main(Replica.java:5)`,
    'Exception in thread "main" java.lang.IllegalStateException: no entry (Replica.java, line 12, in Replica.put)',
  ],
  Go: [
    `panic: runtime error: index out of range [3] with length 3

goroutine 1 [running]:
main.put(...)
	/home/x/kv.go:12
main.main()
	/home/x/kv.go:20 +0x1d
exit status 2`,
    "panic: runtime error: index out of range [3] with length 3 (kv.go, line 12)",
  ],
  "Go, fatal runtime error": [
    `fatal error: all goroutines are asleep - deadlock!

goroutine 1 [chan send]:
main.vote()
	/home/x/kv.go:12 +0x1d`,
    "fatal error: all goroutines are asleep - deadlock! (kv.go, line 12)",
  ],
  Rust: [
    `thread 'main' (24944) panicked at src/raft.rs:179:26:
attempt to subtract with overflow
stack backtrace:`,
    "attempt to subtract with overflow (raft.rs, line 179)",
  ],
} as const;

for (const [name, [printed, expected]] of Object.entries(PRINTED)) {
  test(`an exception and its location are parsed from stderr: ${name}`, () => {
    const exceptions = new Exceptions();
    const line = { type: "replica-output", at: 5, replica: "0001", stream: "stderr" } as const;
    for (const text of ["started", ...printed.split("\n"), "  at the end: 12"]) exceptions.observe({ ...line, text });
    const found = exceptions.near({ replica: "0001", at: 100 });
    assert.equal(`${found?.text} (${found?.place})`, expected);
    assert.equal(exceptions.near({ replica: "0001", at: 2000 }), undefined);
  });
}
