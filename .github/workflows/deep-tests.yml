name: Deep tests

on:
  schedule:
    - cron: '23 2 * * 6'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: deep-tests-${{ github.ref }}

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]
    env:
      PART: ${{ matrix.part }}
    # tests.yml explains these settings.
    container:
      image: node:26-bookworm
      options: --privileged --init --cgroupns=host --shm-size=4g
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Some tests run older releases, and are skipped without their commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Let git read the runner-owned workspace
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Get python-kasa's recordings of real devices
        uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          repository: python-kasa/python-kasa
          ref: a29d0610bacd084a2197a7025cf083d4d2a51b02 # 2026-07-18
          sparse-checkout: tests/fixtures
          path: .cache/python-kasa
          persist-credentials: false
      - run: npm run test:deep -- "$PART"
        if: github.ref_type == 'tag'
      # A release must be repeatable, so only the other runs look for new faults.
      - run: npm run test:deep -- "$PART"
        if: github.ref_type != 'tag'
        env:
          PAIR_FAULTS: '1000'
          SITE_SEEDS: random

  guards:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: npm run test:guards
