# Publishes a tag: the files as a GitHub release, and the image and the Helm chart in the owner's container registry.
# The programs are compiled once for each architecture, and nothing is uploaded until they have run there, and until
# both .ci/run and .ci/nightly have passed. A manual run is a rehearsal: it does everything except the upload.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  REGISTRY: ghcr.io/${{ github.repository_owner }}

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  gate:
    uses: ./.github/workflows/nightly.yml
    with:
      release: true

  packages:
    strategy:
      fail-fast: false
      matrix:
        include:
          - arch: amd64
            runner: ${{ vars.LARGE_RUNNER_AMD64 || 'ubuntu-24.04' }}
          - arch: arm64
            runner: ${{ vars.LARGE_RUNNER_ARM64 || 'ubuntu-24.04-arm' }}
    runs-on: ${{ matrix.runner }}
    # The limit of a hosted runner.
    timeout-minutes: 360
    env:
      # Three compilers of libraries need less memory than the link-time optimization of one program, which runs alone.
      CARGO_BUILD_JOBS: "3"
    steps:
      - name: Check that the runner has 16 GB of memory
        run: |
          if [ "$(awk '$1 == "MemTotal:" { print $2 }' /proc/meminfo)" -lt 15000000 ]; then
            echo "::error::Name runners with 16 GB in the variables LARGE_RUNNER_AMD64 and LARGE_RUNNER_ARM64"
            exit 1
          fi
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Tag the commit of a rehearsal, only in this checkout
        if: github.event_name != 'push'
        run: git tag --force "v$(deploy/packages/version | sed 's/[~+].*//')"
      - name: Check that the tag is the version in Cargo.toml
        if: github.event_name == 'push'
        run: test "v$(deploy/packages/version)" = "$GITHUB_REF_NAME"
      - uses: ./.github/actions/setup
      - run: sudo apt-get install -y -qq rpm
      - run: make packages
      - name: Run real clients against the packaged server
        run: |
          tar --extract --file target/packages/raudal-[0-9]*.tar.gz --directory "$RUNNER_TEMP" --strip-components 1
          tests/interop/run --binary "$RUNNER_TEMP/bin/raudal"
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.arch }}
          path: target/packages
          if-no-files-found: error
          overwrite: true
          retention-days: 7

  prepare:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    # The image is made of Debian 12's packages, and buildah needs to mount.
    container:
      image: rust:1.95.0-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - run: apt-get update -qq && apt-get install -y -qq buildah python3 qemu-user
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          path: target/packages
      - run: deploy/release/publish --only prepare --registry "$REGISTRY" --github "$GITHUB_REPOSITORY" target/packages/*
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: target/publish
          if-no-files-found: error
          overwrite: true
          retention-days: 7

  image:
    needs: prepare
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04}
          - {arch: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - name: Start the image, and produce and consume a record
        env:
          ARCH: ${{ matrix.arch }}
        run: |
          docker load --input "images/$ARCH.tar"
          docker run --detach --name kafka "localhost/raudal:$ARCH"
          docker exec kafka kcli cluster health --wait 60s
          docker exec kafka kcli topic create cities
          echo Lima | docker exec --interactive kafka kcli produce cities
          test "$(docker exec kafka kcli consume cities --from-beginning --exit-at-end)" = Lima

  upload:
    needs: [ci, gate, image]
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: target/publish
      - name: Upload the image, the chart and the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin "${REGISTRY%%/*}" <<<"$GH_TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin "${REGISTRY%%/*}" <<<"$GH_TOKEN"
          deploy/release/publish --only upload --registry "$REGISTRY" --github "$GITHUB_REPOSITORY"
