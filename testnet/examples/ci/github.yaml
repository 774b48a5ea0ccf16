# Copy this to .github/workflows/gpu.yaml. The secret SWARM_PROJECT_KEY is what `swarm project add` printed.
name: Evaluate on a GPU
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  evaluate:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          package-manager-cache: false
      - name: Install Swarm
        # npm 12 installs a package file only from disk, not from a URL.
        run: |
          curl --fail --silent --show-error --location --output "$RUNNER_TEMP/swarm.tgz" "$PACKAGE_URL"
          npm install --global "$RUNNER_TEMP/swarm.tgz"
        env:
          PACKAGE_URL: https://example.org/swarm-VERSION.tgz
      - name: Evaluate
        run: make evaluate
        env:
          SWARM_PROJECT_KEY: ${{ secrets.SWARM_PROJECT_KEY }}
      - name: Keep the results
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: result
          path: result
