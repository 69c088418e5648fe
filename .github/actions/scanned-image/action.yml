name: Scanned image
description: Builds the image for this machine from the latest base images, and fails if it has a known vulnerability with an available fix
inputs:
  source:
    description: The directory that contains the Dockerfile
    default: .
  image:
    description: The local name of the image
    default: proxmox-watchdog
  version:
    description: The version or release tag to put in the image's version label
    default: unreleased
runs:
  using: composite
  steps:
    - name: Build
      shell: bash
      env:
        SOURCE: ${{ inputs.source }}
        IMAGE: ${{ inputs.image }}
        VERSION: ${{ inputs.version }}
      run: |
        arguments=(--build-arg "VERSION=${VERSION#v}" --build-arg "COMMIT=$(git -C "$SOURCE" rev-parse HEAD)")
        while read -r name base; do
          docker pull --quiet "$base"
          arguments+=(--build-arg "$name=$(docker image inspect --format '{{index .RepoDigests 0}}' "$base")")
        done < <(sed -n 's/^FROM \(.*\) AS \(.*\)$/\2 \1/p' .github/bases/Dockerfile)
        docker build "${arguments[@]}" --tag "$IMAGE" "$SOURCE"
    - name: Scan
      uses: aquasecurity/trivy-action@ed142fd0673e97e23eac54620cfb913e5ce36c25 # v0.36.0
      with:
        image-ref: ${{ inputs.image }}
        severity: HIGH,CRITICAL
        exit-code: '1'
        # Debian always has some vulnerabilities without a fix, which no build can avoid.
        ignore-unfixed: 'true'
