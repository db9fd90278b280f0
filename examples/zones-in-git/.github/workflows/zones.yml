# Zones in Git: a pull request shows and saves a plan, and its merge applies that plan (docs/owners.md).
#
# Copy the directory zones-in-git into a private repository and add the cluster's tls/ca.pem. The self-hosted runner
# needs eider, gh and access to port 8053 of the nodes. Create two secrets named EIDER_TOKEN, since every branch can
# read the first one:
#
#   repository secret                                     eider token add git-plan --role read
#   secret of the environment "nameservers" (main only)   eider token add git
#
# Run the workflow manually for the first sync, after a direct push, and if a plan was stale.
name: zones
on:
  pull_request: {branches: [main], types: [opened, reopened, synchronize, closed]}
  schedule: [{cron: "17 6 * * *"}]
  workflow_dispatch:
permissions: {contents: read, actions: read}
env:
  EIDER_SOCKET: ns1.example.com:8053
  EIDER_CA: ca.pem
  EIDER_TOKEN_FILE: "-"
jobs:
  plan:
    if: github.event_name == 'pull_request' && github.event.action != 'closed'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: printenv TOKEN | eider zone sync --owner git --out plan.json zones
        env: {TOKEN: "${{ secrets.EIDER_TOKEN }}"}
      - uses: actions/upload-artifact@v4
        with: {name: "plan-${{ github.event.pull_request.head.sha }}", path: plan.json, overwrite: true}
  apply:
    if: github.event.action == 'closed' && github.event.pull_request.merged
    environment: nameservers
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: gh run download --name "plan-$COMMIT"
        env: {GH_TOKEN: "${{ github.token }}", COMMIT: "${{ github.event.pull_request.head.sha }}"}
      - run: printenv TOKEN | eider zone sync --plan plan.json --yes
        env: {TOKEN: "${{ secrets.EIDER_TOKEN }}"}
  drift: # fails if the cluster differs from the files
    if: github.event_name == 'schedule'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: printenv TOKEN | eider zone sync --owner git --check zones
        env: {TOKEN: "${{ secrets.EIDER_TOKEN }}"}
  sync:
    if: github.event_name == 'workflow_dispatch'
    environment: nameservers
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: printenv TOKEN | eider zone sync --owner git --yes zones
        env: {TOKEN: "${{ secrets.EIDER_TOKEN }}"}
