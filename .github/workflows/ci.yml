# Checked with actionlint. It has not run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 0"

permissions:
  contents: read

jobs:
  stage:
    strategy:
      fail-fast: false
      matrix:
        stage: >-
          ${{ fromJSON(github.event_name == 'schedule'
            && '["e2e --scale 1", "programs --scale 1", "proof --scale 1", "long --scale 1"]'
            || '["test", "e2e", "programs", "proof"]') }}
    runs-on: ubuntu-latest
    timeout-minutes: ${{ github.event_name == 'schedule' && 300 || 45 }}
    container:
      # .ci/run installs Debian's packages, and tests make namespaces and mount file systems.
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The rolling upgrade builds the last release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory '*'
      - run: bash .ci/run ${{ matrix.stage }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failures-${{ strategy.job-index }}
          path: /tmp/caucus-failure-*
          if-no-files-found: ignore

  # This job has not run. tools/test/mac.long.test.ts runs the same command under an imitation of a Mac.
  macos:
    if: github.event_name != 'schedule'
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm test

  # This job has not run. Only the download for Linux x64 has been built, by deploy/test/download.long.test.ts.
  download:
    if: github.event_name != 'schedule'
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux-x64, runner: ubuntu-24.04 }
          - { platform: linux-arm64, runner: ubuntu-24.04-arm }
          - { platform: darwin-x64, runner: macos-15-intel }
          - { platform: darwin-arm64, runner: macos-15 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          check-latest: true
      - run: npm run download
      - name: A member from the unpacked archive takes a write
        run: |
          cd "$RUNNER_TEMP"
          tar -xzf "$GITHUB_WORKSPACE"/release/caucus-*-${{ matrix.platform }}.tar.gz --strip-components 1
          env -i bin/caucus node --id 1 --bootstrap &
          env -i bin/caucus kv put hello world --timeout-ms 60000
          kill $! && wait $!
      - uses: actions/upload-artifact@v4
        with:
          name: caucus-${{ matrix.platform }}
          path: release/
          if-no-files-found: error

  # The archive freezes its libraries, so its users get a fix only with a new release.
  advisories:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 10
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: npm audit --package-lock-only --omit dev --workspace packages
      # The dashboard's bundle holds its devDependencies.
      - if: ${{ !cancelled() }}
        run: npm audit --package-lock-only --include dev --workspace packages/dashboard
