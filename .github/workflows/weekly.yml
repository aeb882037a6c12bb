name: Slow tests

on:
  schedule:
    - cron: 17 2 * * 0
  workflow_dispatch:

permissions:
  contents: read

jobs:
  x86-64:
    strategy:
      fail-fast: false
      matrix:
        tier: [long, platforms, soak, advisories]
    uses: ./.github/workflows/tier.yml
    with:
      tier: ${{ matrix.tier }}

  # The test cluster needs cgroup v1, which GitHub's runners lack. Without a runner of your own, it shows as skipped.
  kubernetes:
    if: vars.TESSERA_KUBERNETES_RUNNER != ''
    uses: ./.github/workflows/tier.yml
    with:
      tier: kubernetes
      runner: ${{ vars.TESSERA_KUBERNETES_RUNNER }}
