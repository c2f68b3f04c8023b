# OpenBao, one node on file storage.
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: openbao
  namespace: openbao
  labels:
    helm.toolkit.fluxcd.io/remediation: enabled
spec:
  interval: 2m
  timeout: 10m
  chart:
    spec:
      chart: openbao
      version: 0.30.9
      sourceRef:
        kind: HelmRepository
        name: openbao
  # https://github.com/openbao/openbao-helm/blob/main/charts/openbao/values.yaml
  values:
    injector:
      enabled: false
    server:
      enabled: true
      replicas: ${openbao_replicas:=1}
      image:
        # Pinned: the chart's own version is newer than the server that holds the data.
        tag: "2.4.0"
        pullPolicy: IfNotPresent
      # A sealed or uninitialised pod counts as ready, so that the Job which initialises it can reach it.
      readinessProbe:
        path: /v1/sys/health?standbyok=true&sealedcode=204&uninitcode=204
      # No ingress controller has this class, so none publishes the host.
      ingress:
        enabled: true
        ingressClassName: openbao-rehearsal
        hosts:
          - host: openbao.rehearsal.example
      resources:
        requests:
          cpu: 250m
          memory: 128Mi
        limits:
          memory: 512Mi
      # The company's CA has signed the certificate of the issuer that JWT auth asks.
      extraEnvironmentVars:
        SSL_CERT_FILE: /openbao/userconfig/company-ca/ca.crt
      extraVolumes:
        - type: secret
          name: company-ca
      volumes:
        # Optional: the Secret appears only after the first initialisation.
        - name: unseal-keys
          secret:
            secretName: openbao-unseal
            optional: true
        - name: tmp
          emptyDir: {}
      volumeMounts:
        - name: unseal-keys
          mountPath: /openbao/unseal
          readOnly: true
        - name: tmp
          mountPath: /tmp
      # Unseals with the key in Secret openbao-unseal. Retries for two minutes, leaves an uninitialised node alone, and
      # never fails the pod. The key is read from the file by bao itself: it is in no process argument.
      postStart:
        - /bin/sh
        - -c
        - |
          key=/openbao/unseal/unseal-key
          round=0
          while [ "$round" -lt 24 ]; do
            round=$((round + 1))
            status="$(bao status -format=json 2>/dev/null)"
            case "$status" in
              *'"initialized": false'*) exit 0 ;;
              *'"sealed": false'*) exit 0 ;;
              *'"sealed": true'*)
                if [ -s "$key" ] && [ "$(cat "$key")" != REPLACE_AFTER_INIT ]; then
                  bao write -format=json sys/unseal key=@"$key" >/dev/null 2>&1
                  bao status >/dev/null 2>&1 && exit 0
                fi
                ;;
            esac
            sleep 5
          done
          exit 0
      dataStorage:
        enabled: true
        size: ${openbao_storage_size:=1Gi}
      auditStorage:
        enabled: true
        size: 1Gi
      standalone:
        enabled: true
        config: |
          ui = true
          disable_mlock = true

          listener "tcp" {
            address     = "0.0.0.0:8200"
            tls_disable = 1
          }

          storage "file" {
            path = "/openbao/data"
          }

          # Declared here: the API refuses to enable an audit device.
          audit "file" {
            type = "file"
            path = "file/"
            options {
              file_path = "/openbao/audit/audit.log"
            }
          }
    ui:
      enabled: true
