# A tag such as v1.2.3 releases all packages of that version once all tests have passed, including the deep ones.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}

jobs:
  tests:
    uses: ./.github/workflows/tests.yml

  deep-tests:
    uses: ./.github/workflows/deep-tests.yml

  packages:
    needs: [tests, deep-tests]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Check that the tag matches the package version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - name: npm
        run: |
          mkdir packages
          npm pack --pack-destination packages
      - name: Take the release notes from the changelog
        run: |
          files="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME"
          bin/node scripts/release-notes.ts "${GITHUB_REF_NAME#v}" "$files" > "$RUNNER_TEMP/notes.md"
      - name: Debian
        env:
          DEBFULLNAME: ${{ github.repository_owner }}
          DEBEMAIL: ${{ github.repository_owner }}@users.noreply.github.com
        run: npm run package:deb -- amd64 arm64 node --output packages
      - name: Add the package URL to the installer for Proxmox nodes
        run: |
          version=${GITHUB_REF_NAME#v}
          package="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/v$version/proxmox-watchdog_${version}_amd64.deb"
          sed "s#^PACKAGE_URL=''#PACKAGE_URL='$package'#" deploy/lxc/install.sh > packages/install.sh
          grep -q "^PACKAGE_URL='https" packages/install.sh
      - name: Link the alert rules and dashboards to this version's runbook
        run: |
          runbook="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/runbook.md"
          sed -i "s#docs/runbook.md#$runbook#" deploy/grafana/dashboards/*.json deploy/prometheus/*.yml
          tar -czf packages/monitoring.tar.gz deploy/grafana deploy/prometheus
      - name: Write the checksums
        run: cd packages && sha256sum -- * > SHA256SUMS
      - name: Publish
        env:
          GH_TOKEN: ${{ secrets.GITHUB_TOKEN }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file "$RUNNER_TEMP/notes.md" packages/*

  image:
    needs: [tests, deep-tests]
    permissions:
      contents: read
      packages: write
    uses: ./.github/workflows/image.yml
