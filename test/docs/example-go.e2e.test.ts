// The Go example of docs/use/other-languages.md. It is outside the CI gate because compiling the client is slow.
import { test } from "node:test";
import { skipWithoutGoClient } from "../support/system-programs.ts";
import { assertProgramWorks } from "./other-languages.ts";

test("the Go example works as written", { skip: skipWithoutGoClient() }, () => assertProgramWorks("Go", "example.go"));
