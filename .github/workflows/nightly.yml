# Runs each stage of .ci/nightly in a job of its own. The last job collects their results, and decides.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:
    inputs:
      release:
        description: A skipped stage is a failure
        type: boolean
        required: true

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  ADVISORIES: "1"
  CONFORMANCE: ${{ vars.CONFORMANCE }}
  GATE_OPTION: ${{ inputs.release && '--release' || '' }}

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: |
          stages=$(.ci/nightly --list | jq -Rnc '[inputs | split(" ") | {stage: .[0], host: .[1]} | select(.stage != "unrun")]')
          echo "stages=$stages" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.list.outputs.stages) }}
    runs-on: ${{ vars.LARGE_RUNNER_AMD64 || 'ubuntu-24.04' }}
    timeout-minutes: 240
    env:
      STAGE: ${{ matrix.stage }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests take the latest release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: mamba-org/setup-micromamba@v2
      # Not as root: in a user namespace, root could not read a checkout that belongs to another user.
      - name: Run the stage on the runner
        if: matrix.host == 'runner'
        run: |
          sudo apt-get install -y -qq iproute2 nftables strace
          .ci/nightly ${GATE_OPTION:+"$GATE_OPTION"} "$STAGE"
        env:
          CHROMIUM: /usr/bin/google-chrome
      - name: Run the stage as root in Debian
        if: matrix.host == 'debian'
        run: .github/debian .ci/nightly ${GATE_OPTION:+"$GATE_OPTION"} "$STAGE"
      - name: Keep the result
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: result-${{ matrix.stage }}
          path: .work/gate
          include-hidden-files: true
          overwrite: true
      - name: Keep the inputs that crashed a fuzz target
        if: failure() && matrix.stage == 'fuzz'
        uses: actions/upload-artifact@v7
        with:
          name: fuzz-artifacts
          path: fuzz/artifacts
          overwrite: true

  unrun:
    name: unrun and status
    needs: stage
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/download-artifact@v8
        with:
          pattern: result-*
          path: .work/gate
          merge-multiple: true
      - run: .ci/nightly unrun
      - name: Show the status of all stages
        if: ${{ !cancelled() }}
        run: .ci/nightly --status ${GATE_OPTION:+"$GATE_OPTION"} | sed 's/^/    /' | tee --append "$GITHUB_STEP_SUMMARY"
