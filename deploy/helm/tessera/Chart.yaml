apiVersion: v2
name: tessera
description: A one-time-password authentication cluster that never accepts an OTP twice and survives the loss of a node.
type: application
version: 0.5.0
appVersion: 0.5.0
# Required for the unhealthy pod eviction policy of disruption budgets, and for volume retention policies.
kubeVersion: ">=1.29.0-0"
keywords: [otp, two-factor, authentication, linotp, radius]
