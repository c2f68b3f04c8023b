# A whole migration on kind without a stand-in: the official image and chart, the real Pulumi plugins, and the
# newest Pulumi CLI. The weekly run shows whether a new release of Pulumi has broken the program.
name: rehearsal

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: rehearsal-${{ github.ref }}
  cancel-in-progress: true

jobs:
  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        openbao: ["2.4.0", "2.5.5", "2.6.2"]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: "26"
          package-manager-cache: false
      - uses: pulumi/actions@v6
        with:
          pulumi-version: latest
      - run: npm run setup
      - name: Install the Pulumi plugins that match the packages
        run: |
          for plugin in command kubernetes; do
            pulumi plugin install resource "$plugin" "$(jq -r .version "node_modules/@pulumi/$plugin/package.json")"
          done
      # The runner's image has Docker, Go, Helm and kubectl.
      - name: Install kind
        run: |
          GOBIN="$RUNNER_TEMP/bin" go install sigs.k8s.io/kind@v0.33.0
          echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
          sudo sysctl fs.inotify.max_user_instances=512 fs.inotify.max_user_watches=524288
      - name: Pull the official chart
        run: helm pull openbao --repo https://openbao.github.io/openbao-helm --version 0.30.9 --untar --untardir "$RUNNER_TEMP/chart"
      - name: Rehearse
        run: npm run rehearse -- --delivery helm --openbao "$OPENBAO" --chart "$RUNNER_TEMP/chart/openbao"
        env:
          OPENBAO: ${{ matrix.openbao }}
          XDG_CACHE_HOME: ${{ runner.temp }}/cache
      - name: Check that no stand-in was used
        run: jq --exit-status '.standIns == []' "$RUNNER_TEMP"/cache/openbao-raft-migration/runs/*/report.json
      # The run's folder also has the cluster's kubeconfig, which is not uploaded.
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: rehearsal-${{ matrix.openbao }}
          retention-days: 14
          path: |
            ${{ runner.temp }}/cache/openbao-raft-migration/runs/*/report.*
            ${{ runner.temp }}/cache/openbao-raft-migration/runs/*/*.log
            ${{ runner.temp }}/cache/openbao-raft-migration/runs/*/cluster-logs/
