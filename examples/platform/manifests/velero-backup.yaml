# A backup of OpenBao's namespace with the data of its volumes. It also contains the Secret openbao-unseal, so
# whoever can read the backup can unseal its data.
apiVersion: velero.io/v1
kind: Backup
metadata:
  generateName: openbao-before-raft-
  namespace: velero
spec:
  includedNamespaces: [openbao]
  defaultVolumesToFsBackup: true
  ttl: 720h0m0s
