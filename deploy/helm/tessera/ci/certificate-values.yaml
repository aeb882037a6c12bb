# A certificate from a public CA, and a load balancer with TLS passthrough.
http: { tls: { mode: secret, secretName: otp-example-com, hosts: [otp.example.com] } }
service:
  type: LoadBalancer
  loadBalancerSourceRanges: [198.51.100.0/24]
  annotations: { example.com/load-balancer: internal }
