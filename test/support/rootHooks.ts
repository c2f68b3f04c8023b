// Every run of mocha requires this file before the tests.
import { enableCompileCache } from "node:module";
import { join } from "node:path";
import { cleanUp } from "./cleanUp.ts";

// Node then strips the types of each source and compiles it once, and not in each of the tests' processes.
enableCompileCache(join(import.meta.dirname, "../../node_modules/.cache/v8"));

export const mochaHooks = {
  afterAll(this: Mocha.Context) {
    // A disk can be slow.
    this.timeout(0);
    cleanUp();
  },
};
