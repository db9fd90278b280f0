# Runs the script on standard input against a real Kubernetes API server and etcd in a private network namespace. There are
# no controllers, so objects are only validated and stored. BIN is the directory of the programs that `make kubernetes` builds.
# Usage: unshare --net --mount --pid --fork --kill-child --mount-proc --propagation private bash apiserver.sh
set -euo pipefail
mount -t tmpfs tmpfs /run
ip link set lo up
ip link add name switch type bridge
ip addr add 10.99.0.254/24 dev switch
ip link set switch up
. "$(dirname "$0")/control_plane.sh"
set -x
. /dev/stdin
