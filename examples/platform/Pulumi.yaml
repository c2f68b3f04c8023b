name: openbao-migration
description: Migrates the platform's OpenBao from file storage to Raft
runtime:
  name: nodejs
  options:
    typescript: false
    packagemanager: npm
main: program.cjs
