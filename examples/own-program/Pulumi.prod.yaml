config:
  secrets-platform:changeTicket: CHG-1234
  openbao-migration:stage: network
  openbao-migration:namespace: openbao
  openbao-migration:release: openbao
  openbao-migration:delivery: flux
  # A stage runs only after it has passed in this stack. With Pulumi Cloud, replace "organization" with yours.
  openbao-migration:rehearsal:
    stack: organization/secrets-platform/dev
  openbao-migration:backup:
    file: openbao-backup.tar.gz
    snapshotFile: openbao-backup.snap
  # Stage land writes the final Helm values to this file, for you to commit where no other cluster reads them.
  openbao-migration:valuesFile: openbao-raft-values.yaml
