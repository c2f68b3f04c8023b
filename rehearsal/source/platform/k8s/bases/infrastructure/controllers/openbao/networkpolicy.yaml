# Nothing reaches OpenBao, and OpenBao reaches nothing, but what the next policy allows.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: default-deny
  namespace: openbao
spec:
  podSelector: {}
  policyTypes:
    - Ingress
    - Egress
---
# Clients carry the label; their namespaces do not matter.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: allow-openbao
  namespace: openbao
spec:
  podSelector: {}
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              openbao-client: "true"
      ports:
        - port: 8200
          protocol: TCP
  egress:
    # Names.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
    # The API server, by its Service and by its own port; and the issuer of JWTs.
    - ports:
        - port: 443
          protocol: TCP
        - port: 6443
          protocol: TCP
