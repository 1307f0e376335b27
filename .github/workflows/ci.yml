name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part: [simulations, race, clusters]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade test and scripts/apidiff build earlier commits
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      # The tests with real nodes need root, for network namespaces of their own.
      - name: Run one part of the tests and checks
        run: sudo env "PATH=$PATH" CI=true .ci/run ${{ matrix.part }}
