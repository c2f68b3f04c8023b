// Old versions of Node must be able to load this file, so that they can print its message.
const OLDEST_NODE = 26;

/** Ends the process on a Node that is too old. A missing function could otherwise fail a step while OpenBao is stopped. */
function refuseOldNode() {
  if (Number.parseInt(process.versions.node, 10) >= OLDEST_NODE) return;
  console.error(
    `openbao-raft-migration needs Node ${OLDEST_NODE} or newer, but ${process.execPath} is Node ${process.versions.node}. Nothing was changed.\n` +
      "Install a newer Node (https://nodejs.org/en/download), check it with `node --version`, and run the same command again.",
  );
  process.exit(1);
}

module.exports = { refuseOldNode };
