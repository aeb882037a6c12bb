name: Release

on:
  push:
    tags: [v*]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/tests.yml

  long:
    uses: ./.github/workflows/tier.yml
    with: { tier: long }

  advisories:
    uses: ./.github/workflows/tier.yml
    with: { tier: advisories }

  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    environment: release
    # See tier.yml.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --cgroupns=host --volume /tmp --volume /dev:/dev
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: .ci/hosted prepare
      - run: .ci/hosted import-key
        env:
          TESSERA_SIGNING_KEY: ${{ vars.TESSERA_SIGNING_KEY }}
          PRIVATE_KEY: ${{ secrets.TESSERA_PRIVATE_KEY }}
      - run: deploy/release/build
        env:
          TESSERA_MAINTAINER: ${{ vars.TESSERA_MAINTAINER }}
          TESSERA_HOMEPAGE: ${{ vars.TESSERA_HOMEPAGE }}
          TESSERA_IMAGE: ${{ vars.TESSERA_IMAGE }}
          TESSERA_SIGNING_KEY: ${{ vars.TESSERA_SIGNING_KEY }}
      - uses: actions/upload-artifact@v5
        with:
          name: ${{ runner.arch }}
          path: target/artefacts
          if-no-files-found: error

  draft:
    needs: [tests, long, advisories, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v6
        with: { path: target/downloads }
      - run: .ci/hosted draft "$GITHUB_REF_NAME" target/downloads/*
        env:
          GH_TOKEN: ${{ github.token }}
