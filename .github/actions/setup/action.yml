name: Set up the toolchains
description: Installs the compilers and runtimes that .ci/run and .ci/nightly need. They install all other tools themselves.
runs:
  using: composite
  steps:
    # GitHub promises only 14 GB of disk. Builds with several profiles, and the suites' downloads, can exceed that.
    - if: runner.environment == 'github-hosted'
      run: |
        sudo rm -rf /usr/local/lib/android /usr/local/.ghcup /usr/share/dotnet /usr/share/swift /opt/hostedtoolcache/CodeQL
        df -h .
      shell: bash
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "17"
    - uses: actions/setup-go@v6
      with:
        go-version: "1.26"
        cache: false
    - uses: actions/setup-node@v5
      with:
        node-version: "20"
    - uses: actions/setup-python@v6
      with:
        python-version: "3.11"
    # rustup reads the version from rust-toolchain.toml. tests/monitoring downloads a package, and needs current lists.
    - run: |
        rustup toolchain install
        sudo apt-get update -qq
      shell: bash
    # tests/helm and tests/buckets isolate themselves in user namespaces, which Ubuntu restricts by default.
    - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
