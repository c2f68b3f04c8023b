name: secrets-platform
description: A Pulumi program that migrates OpenBao to Raft by calling migrate()
runtime:
  name: nodejs
  options:
    packagemanager: npm
