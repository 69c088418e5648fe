# Fails if a container image that this repository refers to is missing from its registry.
# To use it elsewhere, install proxmox-watchdog in place of `npm ci` (docs/install.md) and adjust the ignored images.
name: Check images

on:
  push:
    branches: [main]
  pull_request:
  # A registry can drop a tag without any change here.
  schedule:
    - cron: '43 5 * * 1'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: check-images-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: npm ci
      # The manifests use a placeholder for the watchdog's own image, which each user replaces.
      - name: Query the registries
        run: |
          status=0
          bin/proxmox-watchdog images check --all --updates --ignore proxmox-watchdog || status=$?
          if [ "$status" = 69 ]; then
            echo '::warning::Some images could not be checked. See the log for details.'
          else
            exit "$status"
          fi
