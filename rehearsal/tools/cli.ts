import { formatRows, toolRows } from "./table.ts";
import { ensureTools } from "./tools.ts";
import { runCommand } from "./runCommand.ts";

const USAGE = `npm run tools             install or build every missing tool, then list all tools
npm run tools -- --check  only list the tools; exit code 1 if a tool is missing`;

async function main(args: readonly string[]): Promise<number> {
  if (args.includes("--help")) {
    console.log(USAGE);
    return 0;
  }
  const unknown = args.filter((arg) => arg !== "--check");
  if (unknown.length > 0) {
    console.error(`Unknown argument: ${unknown.join(" ")}. Expected:\n${USAGE}`);
    return 2;
  }
  if (!args.includes("--check")) await ensureTools((line) => console.error(line));
  const rows = toolRows();
  console.log(formatRows(rows));
  const missing = rows.filter((row) => row.missing).length;
  if (missing > 0) console.error(`${missing} of ${rows.length} tools are missing. Run: npm run tools`);
  return missing > 0 ? 1 : 0;
}

runCommand(main);
