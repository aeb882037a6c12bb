# A company CA issues the cluster CA, which in turn issues the HTTPS certificates.
keys: { existingSecret: otp-keys, certManager: { enabled: true, issuerRef: { kind: ClusterIssuer, name: company } } }
