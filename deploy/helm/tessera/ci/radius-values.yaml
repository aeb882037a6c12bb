radius:
  enabled: true
  sourceRanges: [192.0.2.0/24]
  clientCaFile: gateways.pem
files:
  gateways.pem: the authority of the gateways
