# Runs the script on standard input with Podman in private namespaces: no existing images, no
# leftovers and no external network.
# Usage: unshare --net --mount --pid --fork --kill-child --mount-proc --propagation private bash containers.sh
set -euo pipefail
mount -t tmpfs tmpfs /run
mkdir -p /run/lock /var/lib/containers /etc/containers/networks
mount -t tmpfs tmpfs /var/lib/containers
mount -t tmpfs tmpfs /etc/containers/networks
ip link set lo up
# By default Podman requests a million open files, which not every host allows.
printf '[containers]\ndefault_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]\n' > /run/containers.conf
export CONTAINERS_CONF=/run/containers.conf
set -x
. /dev/stdin
