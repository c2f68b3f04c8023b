# A copy of the base's policy, whose rules it replaces. OpenBao's exemption can therefore end in this cluster alone.
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: validate-replica-floor
  annotations:
    policies.kyverno.io/title: Validate Replica Floor
    policies.kyverno.io/subject: Deployment, StatefulSet
spec:
  validationFailureAction: Audit
  background: true
  rules:
    - name: require-three-replicas
      match:
        any:
          - resources:
              kinds:
                - Deployment
                - StatefulSet
      exclude:
        any:
          # The way out for a workload of one's own.
          - resources:
              selector:
                matchLabels:
                  platform.example/replica-floor: exempt
          # Namespaces whose workloads cannot run three.
          - resources:
              namespaces:
                - velero # its chart has one replica
                - flux-system
                # OpenBao on file storage is one node.
                - openbao
                - observability
      validate:
        message: "{{ request.object.kind }} {{ request.object.metadata.name }} runs fewer than 3 replicas."
        deny:
          conditions:
            all:
              - key: "{{ request.object.spec.replicas || `1` }}"
                operator: LessThan
                value: 3
