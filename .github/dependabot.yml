version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: { interval: weekly }
    groups:
      together: { update-types: [minor, patch] }
    ignore:
      # Major versions of the bundled Node and its types are updated by hand.
      - { dependency-name: node-linux-*, update-types: ['version-update:semver-major'] }
      - { dependency-name: '@types/node', update-types: ['version-update:semver-major'] }

  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: weekly }
    groups:
      actions: { patterns: ['*'] }

  - package-ecosystem: docker
    directory: /.github/bases
    schedule: { interval: weekly }
