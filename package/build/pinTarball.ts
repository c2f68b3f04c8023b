// npm runs this script after `npm pack` has written the tarball. It adds the exact versions of all indirect
// dependencies to the package.json inside the tarball. It changes no file of the checkout, so nothing has to be undone
// there if it fails.
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { pack } from "tar-stream";
import { programVersion } from "../../components/config/programVersion.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { tarEntries } from "../../components/local/tarFile.ts";
import { runCommand } from "../../rehearsal/tools/runCommand.ts";
import { pinnedVersions, type LockedPackages } from "./pins.ts";

function withPins(manifest: Buffer): string {
  const lockFile = readFileSync(join(PROJECT_ROOT, "package-lock.json"), "utf8");
  const dependencies = pinnedVersions((JSON.parse(lockFile) as { packages: LockedPackages }).packages);
  return `${JSON.stringify({ ...(JSON.parse(manifest.toString()) as object), dependencies }, undefined, 2)}\n`;
}

/** Returns the content of the tarball `file`, with the pins in its package.json. */
async function pinnedTarball(file: string): Promise<Buffer> {
  const tar = pack();
  for await (const entry of tarEntries(file)) {
    const { header } = entry;
    const content = await buffer(entry);
    const name = Buffer.from(header.name, "latin1").toString();
    tar.entry({ ...header, name }, name === "package/package.json" ? withPins(content) : content);
  }
  tar.finalize();
  return gzipSync(await buffer(tar as unknown as AsyncIterable<Buffer>));
}

runCommand(async () => {
  const { npm_command, npm_config_dry_run, npm_config_pack_destination = ".", INIT_CWD = "." } = process.env;
  if (npm_command === "publish")
    throw new Error(
      "npm would publish the package without its pins. Run npm pack, and publish the tarball instead.",
    );
  if (npm_command !== "pack" || npm_config_dry_run === "true") return;
  const file = resolve(
    INIT_CWD,
    npm_config_pack_destination,
    `openbao-raft-migration-${programVersion()}.tgz`,
  );
  try {
    writeFileSync(file, await pinnedTarball(file));
  } catch (error) {
    // A tarball without the pins would install versions that were not tested.
    rmSync(file, { force: true });
    throw error;
  }
});
