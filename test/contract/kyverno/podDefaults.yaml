# Fills in what a pod leaves out, and then requires it of each container. An explicit value is never overwritten.
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: container-defaults
  annotations:
    pod-policies.kyverno.io/autogen-controllers: none
spec:
  validationFailureAction: Enforce
  rules:
    - name: fill-in
      match: &pods
        any:
          - resources: { kinds: [Pod] }
      mutate:
        foreach:
          - list: request.object.spec.containers
            patchStrategicMerge:
              spec:
                containers:
                  - &defaults
                    (name): "{{ element.name }}"
                    securityContext:
                      +(runAsNonRoot): true
                      +(allowPrivilegeEscalation): false
                      +(capabilities): { drop: [ALL] }
                      +(seccompProfile): { type: RuntimeDefault }
          - list: request.object.spec.initContainers || `[]`
            patchStrategicMerge:
              spec:
                initContainers: [*defaults]
    - name: non-root
      match: *pods
      validate:
        pattern:
          spec:
            containers: &nonRoot
              - securityContext: { runAsNonRoot: true }
            =(initContainers): *nonRoot
