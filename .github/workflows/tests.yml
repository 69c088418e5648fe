name: Tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  # A pull request is tested only at its latest commit, while runs on main are not cancelled.
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Tests run on the supported Debian release as root with their own namespaces, because many are skipped otherwise.
    container:
      image: node:24-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Some tests run older releases, and are skipped without their commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Let git read the runner-owned workspace
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
