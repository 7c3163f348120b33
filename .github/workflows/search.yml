# Searches with new seeds. A failure blocks no release until its seed or input is committed.
name: Search

on:
  schedule:
    - cron: "17 14 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  search:
    strategy:
      fail-fast: false
      matrix:
        search: [sim, chaos, oracles, applications, fuzz]
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - if: matrix.search == 'fuzz'
        run: rustup toolchain install nightly --profile minimal
      - run: .ci/search ${{ matrix.search }}
      - name: Keep the seeds and inputs that failed
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failures-${{ matrix.search }}
          path: |
            .ci/seeds
            fuzz/regressions
          include-hidden-files: true
          overwrite: true
