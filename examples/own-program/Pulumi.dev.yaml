# The rehearsal, on an installation of your release that you can throw away.
config:
  secrets-platform:changeTicket: none
  openbao-migration:stage: network
  openbao-migration:namespace: openbao
  openbao-migration:release: openbao
  openbao-migration:delivery: flux
  openbao-migration:rehearsal:
    throwAway: true
