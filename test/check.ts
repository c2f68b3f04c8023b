// npm run check: what must pass before each commit. It checks the types, lint and format of the files that have changed
// since its last run, and runs the unit tests with a tenth of their random cases. With --all, it leaves nothing out.
import { report, runQuickParts } from "./partRunner.ts";
import { staticChecks, UNIT_TESTS } from "./parts.ts";

const option = process.argv.slice(2).join(" ");
if (option === "" || option === "--all") {
  if (option === "") process.env["PROPERTY_RUNS"] = "tenth";
  void runQuickParts([UNIT_TESTS, ...staticChecks(option === "" ? "changed" : "all")]).then(() => report());
} else {
  console.error(`npm run check: ${option}: expected nothing, or --all`);
  process.exitCode = 2;
}
