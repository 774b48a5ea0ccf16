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
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - name: Install Swarm
        run: npm install --global https://example.org/swarm-0.3.0.tgz
      - name: Evaluate
        run: make evaluate
        env:
          SWARM_PROJECT_KEY: ${{ secrets.SWARM_PROJECT_KEY }}
      - name: Keep the results
        if: always()
        uses: actions/upload-artifact@v4
        with:
          name: result
          path: result
