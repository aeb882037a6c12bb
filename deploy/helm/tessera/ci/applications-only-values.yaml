# Recommended for a new site: what `tessera setup --applications-only` sets. The file is applied again at every upgrade.
# Give the chart's own administrator no token, because pods and jobs sign in with its password.
apply:
  file: |
    [settings]
    "applications.reject_other_clients" = true

    [policies.self_enrollment_portal]
    scope = "selfservice"
    realm = "*"
    action = "mfa_login, enrollTOTP, enrollFIDO2, enrollTAN, setOTPPIN, setDescription, verify, resync, reset, disable, delete, history, fresh_factor=5m"

    [policies.admin_mfa]
    scope = "authentication"
    realm = "linotp_admins"
    action = "mfa_login, otppin=password"
