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
    timeout-minutes: 180
    # Tests run on the supported Debian release as root with their own namespaces, because many are skipped otherwise.
    container:
      image: node:26-bookworm
      # Without --init, nothing reaps orphans, and a killed process seems to live on. Podman needs the host's control
      # groups, because the container's own group has processes and therefore cannot delegate its controllers.
      # The Debian hosts that tests update have their disks in /dev/shm, which has only 64 MB by default.
      options: --privileged --init --cgroupns=host --shm-size=4g
      # Podman keeps its overlays in /tmp, which must not be on overlayfs itself.
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Some tests run older releases, and are skipped without their commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Let git read the runner-owned workspace
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
