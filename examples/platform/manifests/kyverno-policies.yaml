# Do not apply this file. It shows the policies that kyverno-exception.yaml refers to, in place of your own.
# The first policy turns Flux's remediation on at every write, and so hides the second, which requires it.
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: default-retries
spec:
  rules:
    - name: retry-upgrades
      match:
        resources:
          kinds: [HelmRelease]
          selector:
            matchLabels: { helm.toolkit.fluxcd.io/remediation: enabled }
      mutate:
        patchStrategicMerge:
          spec:
            upgrade:
              remediation: { retries: 5, remediateLastFailure: true }
---
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: reliable-releases
spec:
  validationFailureAction: Enforce
  rules:
    - name: has-timeout
      match:
        any:
          - resources: { kinds: [HelmRelease] }
      validate:
        message: A HelmRelease needs a timeout, or a hanging upgrade never gets its remediation.
        pattern:
          spec: { timeout: "?*" }
    - name: has-retries
      match:
        any:
          - resources: { kinds: [helm.toolkit.fluxcd.io/v2/HelmRelease] }
      exclude:
        any:
          - resources: { namespaces: [sandbox] }
      validate:
        message: A HelmRelease must retry a failed upgrade.
        pattern:
          spec:
            upgrade:
              remediation: { retries: ">0" }
---
# This policy only reports, so it needs no exemption.
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: report-suspended
spec:
  rules:
    - name: not-suspended
      match:
        any:
          - resources: { kinds: [HelmRelease] }
      validate:
        failureAction: Audit
        pattern:
          spec: { =(suspend): false }
