# The settings of OpenBao that only the cluster prod has.
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: openbao
  namespace: openbao
  annotations:
    platform.example/on-call: platform-team
