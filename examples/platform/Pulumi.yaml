name: openbao-migration
description: Migrates the platform's OpenBao to three Raft nodes
runtime:
  name: nodejs
  options:
    typescript: false
    packagemanager: npm
main: program.cjs
