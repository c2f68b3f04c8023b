# The kind cluster of a rehearsal: one node for each of the three servers.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
name: rehearsal
nodes:
  - role: control-plane
  - role: worker
  - role: worker
  - role: worker
