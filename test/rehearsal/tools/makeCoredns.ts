// tools.test.ts starts this file as a separate process, so that it can end the process in the middle of a
// build.
import { ensureTools } from "../../../rehearsal/tools/tools.ts";

void ensureTools((line) => console.log(line), ["coredns"]);
