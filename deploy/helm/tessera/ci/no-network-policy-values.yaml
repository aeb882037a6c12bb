# No network policy, a custom cluster domain and a private registry.
fullnameOverride: authentication
clusterDomain: k8s.example.com
networkPolicy: { enabled: false }
image:
  repository: registry.example.com/security/tessera
  digest: sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
  pullPolicy: Always
  pullSecrets: [registry]
