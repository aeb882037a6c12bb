# Plain HTTP inside Kubernetes, for a service mesh that provides encryption.
http: { tls: { mode: "off" }, trustedProxies: [10.42.0.0/16] }
gateway:
  enabled: true
  parentRefs: [{ name: public, namespace: gateways }]
  hosts: [otp.example.com]
