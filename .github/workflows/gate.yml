# Runs the gate on every change, and the slow checks once a week.
name: Gate

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  checks:
    name: ${{ github.event_name == 'schedule' && 'deep' || 'gate' }}
    runs-on: ubuntu-24.04
    container:
      # The referees are Debian's packages.
      image: swift:6.3-bookworm
      # The checks create network namespaces, and leave orphans that process 1 has to reap.
      options: --init --privileged
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 120 }}
    steps:
      - run: apt-get -qq update && apt-get -qq install --no-install-recommends bzip2 curl python3-pip python3-venv
      - uses: actions/checkout@v5
        with:
          # The checks beside earlier releases build them from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/run ${{ github.event_name == 'schedule' && 'deep' || 'gate' }}
