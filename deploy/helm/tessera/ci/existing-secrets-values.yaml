# All Secrets are managed outside the chart, as with GitOps.
keys: { existingSecret: otp-keys }
admin: { existingSecret: otp-admin }
backup: { enabled: true, existingSecret: otp-backup-key, existingClaim: backups }
scaleDown: { job: always }
