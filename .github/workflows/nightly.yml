# The checks whose result can change without a commit: seeds that have never run, and new advisories.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm run setup
      - run: npm run seeds -- --minutes 60
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failing-seeds
          path: runs/

  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm audit
