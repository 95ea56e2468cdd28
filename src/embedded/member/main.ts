// The entry point of an embedded member's process. ../protocol.ts describes how it communicates with applications.
//
// The import order matters. Importing claim.ts locks the data directory or exits, and the bundle initializes the
// server's modules only afterwards. That initialization takes most of the startup time, which a process that loses the
// race for the directory should not spend.
//
// A dynamic import of serve.ts would give the same order, but esbuild would then turn the server's classes and
// constants into assigned variables, which V8 cannot optimize as constants.
import { exitIfDataIsGone, launch, owner, program, sockets } from "./claim.ts";
import { serve } from "./serve.ts";

// Check again, because the directory may have been deleted while the server's modules were initialized.
exitIfDataIsGone();
process.exit(await serve(launch, { owner, sockets, version: program.version }));
