# Runs the script on standard input against a real API server and StatefulSet controller (CONTROLLER is kube-controller-manager).
# A stub for the kubelet runs the pods eider-0 to eider-2 of the namespace dns with their preStop hooks, and reports their
# readiness. While /run/down/POD exists, the node of that pod does not run.
. "$(dirname "$0")/kubelet.sh"
. "$(dirname "$0")/control_plane.sh"
"$CONTROLLER" --kubeconfig="$KUBECONFIG" --controllers=statefulset,serviceaccount,garbagecollector --leader-elect=false \
	--secure-port=0 > $etc/controller.log 2>&1 &
mkdir /run/down

# api PATH [CURL_ARG...]: a request to the namespace, which needs less CPU time than kubectl
api() { curl -sfk -H "Authorization: Bearer $token" -H "Content-Type: ${type:-application/json}" \
	"https://127.0.0.1:6443/api/v1/namespaces/dns/$1" "${@:2}"; }

start_pod() {
	local dir=/run/mounts/$pod
	mkdir -p $dir/nodes $dir/tls
	jq -r '.spec.containers[0].args[]' <<< "$spec" > $dir/args
	jq .spec.securityContext.fsGroup <<< "$spec" > $dir/group
	printf %o "$(jq '.spec.volumes[] | select(.name == "tls").secret.defaultMode' <<< "$spec")" > $dir/mode
	api configmaps/eider | jq -r ".data[\"$pod.json\"]" > $dir/nodes/$pod.json
	api secrets/eider-nodes | jq -r '.data | to_entries[] | .key + " " + .value' |
		while read -r name data; do base64 -d <<< $data > $dir/tls/$name; done
	kubelet start $pod $dir
}

delete_pod() {
	local hook
	if [ -e /run/pods/$pod/pid ]; then
		mapfile -t hook < <(jq -r '.spec.containers[0].lifecycle.preStop.exec.command[1:][]?' <<< "$spec")
		[ ${#hook[@]} = 0 ] || timeout "$(jq .metadata.deletionGracePeriodSeconds <<< "$spec")" within $pod "${hook[@]}" < /dev/null
		kubelet stop $pod
	fi
	api "pods/$pod?gracePeriodSeconds=0" -X DELETE > /dev/null
}

run_pod() {
	local pod=$1 spec node deleted reported state
	set +e
	while sleep 0.5; do
		spec=$(api pods/$pod) || continue
		read -r node deleted reported < <(jq -r '"\(.spec.nodeName) \(.metadata.deletionTimestamp) \([.status.conditions[]? | select(.type == "Ready")][0].status)"' <<< "$spec")
		if [ $deleted != null ]; then delete_pod; continue; fi
		[ $node != null ] || api pods/$pod/binding -d "{\"metadata\": {\"name\": \"$pod\"}, \"target\": {\"name\": \"host\"}}" > /dev/null
		if [ -e /run/down/$pod ]; then [ ! -e /run/pods/$pod/pid ] || kubelet stop $pod
		elif [ ! -e /run/pods/$pod/pid ]; then start_pod
		fi
		ready $pod && state=True || state=False
		[ $state = $reported ] || type=application/merge-patch+json api pods/$pod/status -X PATCH > /dev/null \
			-d "{\"status\": {\"phase\": \"Running\", \"conditions\": [{\"type\": \"Ready\", \"status\": \"$state\", \"lastTransitionTime\": \"$(date -u +%FT%TZ)\"}]}}"
	done
}
for pod in eider-0 eider-1 eider-2; do run_pod $pod < /dev/null & done
set -x
. /dev/stdin
