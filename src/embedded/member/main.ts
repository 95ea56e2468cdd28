// The program of an embedded member's process. ../protocol.ts describes how it talks to its programs.
//
// The bundle initializes the server only after claim.ts has finished, because that is most of a start, and several
// processes may race for the directory. Behind a dynamic import, esbuild would initialize the server's classes and
// constants by assignments, which keeps V8 from treating them as fixed.
import { exitIfDataIsGone, launch, owner, program, sockets } from "./claim.ts";
import { serve } from "./serve.ts";

exitIfDataIsGone();
process.exit(await serve(launch, { owner, sockets, version: program.version }));
