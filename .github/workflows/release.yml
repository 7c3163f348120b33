# Builds the packages and the container image of a tag, and keeps them as artifacts of the run. It publishes nothing.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Check that the tag is the version in Cargo.toml
        run: test "v$(deploy/packages/version)" = "$GITHUB_REF_NAME"
      - uses: ./.github/actions/setup
      - run: sudo apt-get install -y -qq rpm
      - run: make packages
      - name: Run real clients against the release build
        run: tests/interop/run --binary target/x86_64-unknown-linux-gnu/dist/raudal
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: target/packages
          if-no-files-found: error

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build the image
        run: |
          version=${GITHUB_REF_NAME#v}
          docker build --build-arg PROFILE=dist --tag "raudal:$version" --file deploy/container/Containerfile .
          docker save --output "raudal-$version-image.tar" "raudal:$version"
      - uses: actions/upload-artifact@v4
        with:
          name: image
          path: raudal-*-image.tar
          if-no-files-found: error
