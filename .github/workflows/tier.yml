# Runs one test tier. The tiers install Debian 12's packages and create namespaces, hence the privileged container.
name: Tier

on:
  workflow_call:
    inputs:
      tier: { type: string, required: true }
      runner: { type: string, default: ubuntu-24.04 }

permissions:
  contents: read

jobs:
  test:
    name: ${{ inputs.tier }}
    runs-on: ${{ inputs.runner }}
    timeout-minutes: ${{ (inputs.tier == 'soak' || inputs.tier == 'long') && 300 || 90 }}
    container:
      image: rust:1.100-bookworm
      # Tests mount overlays in /tmp, which therefore must not be one, and create loop devices.
      options: --privileged --init --cgroupns=host --volume /tmp --volume /dev:/dev
    steps:
      - uses: actions/checkout@v5
        with:
          # Some tiers build the latest release.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - uses: actions/setup-node@v5
        if: contains(fromJSON('["web", "lints", "long"]'), inputs.tier)
        with: { node-version: 26 }
      - run: .ci/hosted prepare
      - run: .ci/run "$TIER"
        env:
          TIER: ${{ inputs.tier }}
