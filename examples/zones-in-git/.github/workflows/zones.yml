# Zones in Git: a pull request previews its changes, and a push to main applies them.
#
# Copy the directory zones-in-git into a private repository and add the cluster's tls/ca.pem. The self-hosted runner
# needs eider and access to port 8053 of the nodes. Create two secrets named EIDER_TOKEN, since every branch can read
# the first one:
#
#   repository secret                                     eider token add git-show --role read
#   secret of the environment "nameservers" (main only)   eider token add git
name: zones
on:
  pull_request:
  push: {branches: [main]}
env:
  EIDER_SOCKET: ns1.example.com:8053
  EIDER_CA: ca.pem
jobs:
  show:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: ./zones.sh check
      - run: ./zones.sh show
        env: {EIDER_TOKEN: "${{ secrets.EIDER_TOKEN }}"}
  apply:
    if: github.event_name == 'push'
    environment: nameservers
    concurrency: nameservers # one at a time
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0}
      - run: ./zones.sh check
      - run: ./zones.sh apply
        env: {EIDER_TOKEN: "${{ secrets.EIDER_TOKEN }}"}
