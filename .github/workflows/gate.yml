# Runs the gate on every change, and the slow checks once a week.
name: Gate

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:
    inputs:
      deep:
        description: Run the stages of deep and pre-release instead of the gate
        type: boolean

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Together, the slow stages exceed a hosted runner's time limit and disk, so each gets a runner of its own.
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      deep: ${{ steps.list.outputs.deep }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          stages=$(.ci/run --list deep pre-release | awk '$2 ~ /^(deep|pre-release)$/ { print $1 }' | jq -cnR '[inputs]')
          echo "deep=$stages" >> "$GITHUB_OUTPUT"

  checks:
    name: ${{ matrix.stage }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON((github.event_name == 'schedule' || inputs.deep) && needs.plan.outputs.deep || '["gate"]') }}
    runs-on: ubuntu-24.04
    container:
      # The referees are Debian's packages.
      image: swift:6.3-bookworm
      # The checks create network namespaces and cgroups, and leave orphans that process 1 has to reap.
      options: --init --privileged --cgroupns=host
    timeout-minutes: 150
    steps:
      - run: apt-get -qq update
      - run: apt-get -qq install --no-install-recommends bzip2 curl procps python3-pip python3-venv valgrind
      - uses: actions/checkout@v5
        with:
          # The last release's manual and programs come from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/run ${{ matrix.stage }}
