# Kyverno applies this rule to the pod templates of Jobs, too.
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: restricted-pods
spec:
  validationFailureAction: Enforce
  rules:
    - name: restricted
      match:
        any:
          - resources: { kinds: [Pod] }
      validate:
        podSecurity: { level: restricted, version: latest }
