# Runs the README's commands on real machines of each supported platform. `.ci/run` has all other checks.
name: Platforms

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    name: Swift ${{ matrix.swift }} on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        swift: ["6.2", "6.3", "6.4"]
    runs-on: ${{ matrix.runner }}
    container:
      image: swift:${{ matrix.swift }}
      # Tests of job control leave orphans, which process 1 has to reap.
      options: --init
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: swift run conclave demo
      - run: swift test
      - run: .ci/packaged-tool
        if: matrix.swift == '6.4'

  swift-build:
    name: Swift Build on Linux
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3
      options: --init
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: swift run --build-system swiftbuild conclave demo
      - run: swift test --build-system swiftbuild

  macos:
    name: Swift 6.2 on macOS 15
    runs-on: macos-15
    env:
      # The runner's default Xcode has a compiler older than Swift 6.2.1.
      DEVELOPER_DIR: /Applications/Xcode_26.2.app/Contents/Developer
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: swift run conclave demo
      - run: swift test
      - run: swift run -c release conclave-bench --quick
