# Applies a configuration file. The Secret `otp-config` has the key `vpn-secret`.
apply:
  prune: true
  secrets: [otp-config]
  file: |
    [settings]
    "branding.banner" = 'Prüfsystem <{{ .Release.Name }}> \ "test"'

    [radius_clients.vpn]
    addresses = ["192.0.2.10"]
    secret = { from_file = "vpn-secret" }
