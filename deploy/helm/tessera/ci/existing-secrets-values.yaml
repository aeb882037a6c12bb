# All Secrets are managed outside the chart, as with GitOps.
keys: { existingSecret: otp-keys }
admin: { existingSecret: otp-admin }
jobs: { existingSecret: otp-api-key }
backup: { existingSecret: otp-backup-key, existingClaim: backups }
scaleDown: { job: always }
