# Lets the migration turn off Flux's remediation for OpenBao's HelmRelease. Delete it after stage land.
apiVersion: kyverno.io/v2
kind: PolicyException
metadata:
  name: openbao-migration
  # Kyverno reads exceptions only from the namespace in its Helm value features.policyExceptions.namespace.
  namespace: kyverno
spec:
  exceptions:
    # This rule would turn the remediation on again.
    - policyName: default-retries
      ruleNames: [retry-upgrades]
    # This rule would then reject the HelmRelease.
    - policyName: reliable-releases
      ruleNames: [has-retries]
  match:
    any:
      - resources:
          kinds: [HelmRelease]
          namespaces: [openbao]
          names: [openbao]
