name: Tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  x86-64:
    strategy:
      fail-fast: false
      matrix:
        tier: [docs, base, cluster, chaos, servers, web, deploy, lints, benches]
    uses: ./.github/workflows/tier.yml
    with:
      tier: ${{ matrix.tier }}

  # The other tiers depend less on the processor, and some of their tools exist only for x86-64.
  arm64:
    strategy:
      fail-fast: false
      matrix:
        tier: [base, cluster, chaos]
    uses: ./.github/workflows/tier.yml
    with:
      tier: ${{ matrix.tier }}
      runner: ubuntu-24.04-arm
