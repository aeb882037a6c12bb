# Restores a new cluster from another release's backup. Afterwards, run `helm upgrade --set replicas=3,restore.file=`.
replicas: 1
keys: { existingSecret: otp2-keys }
restore: { file: tessera-20261122T025954Z.backup, claim: otp-backups, keySecret: otp-backup-key, advanceCounters: 5 }
