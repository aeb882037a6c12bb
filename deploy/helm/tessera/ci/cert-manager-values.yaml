# cert-manager issues the cluster CA and the HTTPS certificate.
keys: { certManager: { enabled: true } }
http:
  tls: { mode: certManager, issuerRef: { kind: ClusterIssuer, name: letsencrypt }, hosts: [otp.example.com] }
