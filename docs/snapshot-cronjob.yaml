# Saves a Raft snapshot every night, and keeps those of 14 days. Apply it after stage verify.
#
# In your copy of this file, replace openbao in BAO_ADDR with the name of your StatefulSet, and the image with your server's.
# If you have disabled the active Service, leave out "-active". With TLS, then also set BAO_TLS_SERVER_NAME.
# With TLS, write https, and mount your CA for BAO_CACERT. Put the claim on other disks than those of the servers, or upload
# the file. Then create the token, which each run renews, and test the CronJob once:
#
#   echo 'path "sys/storage/raft/snapshot" { capabilities = ["read"] }' | bao policy write snapshot -
#   bao token create -orphan -policy=snapshot -period=720h -field=token |
#     kubectl -n "$NS" create secret generic raft-snapshots --from-file=token=/dev/stdin
#   kubectl -n "$NS" apply -f snapshot-cronjob.yaml
#   kubectl -n "$NS" create job raft-snapshots-test --from=cronjob/raft-snapshots
#   kubectl -n "$NS" wait job/raft-snapshots-test --for=condition=Complete --timeout=5m
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: raft-snapshots
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 10Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: raft-snapshots
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 1800
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 100
            runAsGroup: 1000
            fsGroup: 1000
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: snapshot
              image: quay.io/openbao/openbao:2.6.6
              env:
                - { name: BAO_ADDR, value: "http://openbao-active:8200" }
              command:
                - sh
                - -ec
                - |
                  BAO_TOKEN=$(cat /token/token)
                  export BAO_TOKEN
                  bao token renew > /dev/null
                  # The CLI cannot take a snapshot through a standby.
                  case $BAO_ADDR in
                    *-active[.:]*) LEADER_ADDR=$BAO_ADDR ;;
                    *) LEADER_ADDR=$(bao read -field=leader_address sys/leader) ;;
                  esac
                  BAO_ADDR=$LEADER_ADDR bao operator raft snapshot save /snapshots/partial
                  mv /snapshots/partial "/snapshots/$(date -u +%Y%m%dT%H%M%SZ).snap"
                  find /snapshots -maxdepth 1 -name '*.snap' -mtime +14 -exec rm {} +
                  ls -l /snapshots
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: token, mountPath: /token, readOnly: true }
                - { name: snapshots, mountPath: /snapshots }
          volumes:
            - { name: token, secret: { secretName: raft-snapshots } }
            - { name: snapshots, persistentVolumeClaim: { claimName: raft-snapshots } }
