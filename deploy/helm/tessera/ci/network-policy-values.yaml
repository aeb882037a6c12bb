# Only the RADIUS servers and the ingress controller may connect as clients.
networkPolicy:
  clients:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: ingress-nginx } }
    - ipBlock: { cidr: 10.1.2.0/24 }
