// npm run recording: turns a terminal recording into docs/recording.svg.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { renderSvg } from "./animatedSvg.ts";
import { replay } from "./frames.ts";
import { hideFolder, readChunks } from "./scriptLog.ts";

const USAGE = `npm run recording -- NAME [--from TEXT] [--until TEXT] [--hide FOLDER]
  Writes docs/recording.svg from NAME.out and NAME.timing. This records them, in a terminal of 80 columns:
    script --flush --log-out NAME.out --log-timing NAME.timing
  --from TEXT    begin at the last occurrence of this text
  --until TEXT   end with the first screen that contains this text
  --hide FOLDER  show the paths below this folder as relative paths`;

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      from: { type: "string" },
      until: { type: "string" },
      hide: { type: "string" },
      help: { type: "boolean" },
    },
  });
  if (values.help) return console.log(USAGE);
  const [name] = positionals;
  if (name === undefined || positionals.length > 1) throw new Error(`Expected one NAME.\n${USAGE}`);
  const { from, until, hide } = values;
  const chunks = readChunks(readFileSync(`${name}.out`), readFileSync(`${name}.timing`, "utf8"), from);
  const frames = await replay(hide === undefined ? chunks : hideFolder(chunks, hide));
  const last = until === undefined ? frames.length - 1 : frames.findIndex(({ text }) => text.includes(until));
  if (last < 0) throw new Error(`No screen contains "${until}".`);
  const svg = renderSvg(frames.slice(0, last + 1));
  writeFileSync(join(PROJECT_ROOT, "docs/recording.svg"), svg);
  console.log(`Wrote docs/recording.svg: ${last + 1} screens, ${Math.ceil(svg.length / 1000)} kB.`);
}

main().catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
});
