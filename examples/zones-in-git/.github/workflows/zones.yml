# Configuration in git: a pull request shows a plan, and a push to main applies eider.json (docs/git.md).
#
# Copy the directory zones-in-git into a private repository and add the cluster's tls/ca.pem. The self-hosted runners
# need eider and access to port 8053 of the nodes. Create two secrets named EIDER_TOKEN, since every branch can
# read the first one. Both expire after a year; health warns 14 days before, and `eider token rotate` renews them:
#
#   repository secret                                     eider token add git-plan --role read --expires 365d
#   secret of the environment "nameservers" (main only)   eider token add git --expires 365d
#
# Add the secret of each TSIG key to that environment, too, and pass it to the job sync. The other jobs need none:
#
#   CERTBOT_SECRET                                        head -c 32 /dev/urandom | base64
#
# A branch can run any code on a runner that it may use, and so take the token of a later job. The job sync therefore has
# a runner of its own. Put it in the runner group "nameservers", and allow that group only this workflow:
# OWNER/REPOSITORY/.github/workflows/zones.yml@refs/heads/main. If your GitHub plan lacks that setting, everyone who can
# push a branch can get the role admin.
name: zones
on:
  pull_request: {branches: [main]}
  push: {branches: [main]}
  schedule: [{cron: "17 6 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
env:
  EIDER_SOCKET: ns1.example.com:8053
  EIDER_CA: ca.pem
  EIDER_TOKEN_FILE: "-"
jobs:
  plan:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v7
      - run: printenv TOKEN | eider sync --dry-run eider.json
        env: {TOKEN: "${{ secrets.EIDER_TOKEN }}"}
  sync:
    if: github.event_name == 'push' || github.event_name == 'workflow_dispatch'
    environment: nameservers
    concurrency: nameservers
    runs-on: {group: nameservers}
    steps:
      - uses: actions/checkout@v7
        with: {ref: main} # a repeated run must not apply an earlier commit
      - run: printenv TOKEN | eider sync --yes eider.json
        env:
          TOKEN: ${{ secrets.EIDER_TOKEN }}
          CERTBOT_SECRET: ${{ secrets.CERTBOT_SECRET }}
  drift: # fails if the cluster differs from the files
    if: github.event_name == 'schedule'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v7
      - run: printenv TOKEN | eider sync --check eider.json
        env: {TOKEN: "${{ secrets.EIDER_TOKEN }}"}
