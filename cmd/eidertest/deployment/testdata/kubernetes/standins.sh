# Runs the script on standard input with stubs for kubectl and helm that implement the commands of docs/containers.md
# without a server. HELM is the path of the real helm, which renders the objects. The Jobs of the chart do not run.
. "$(dirname "$0")/kubelet.sh"
mkdir /run/secrets

cat > /run/tools/kubectl <<'END'
#!/bin/bash
set -euo pipefail
[ "$1" != -n ] || shift 2
case "$*" in
"create namespace dns") ;;
"create secret generic eider-nodes --dry-run=client -o yaml "*) # the list of files stands in for the manifest
	for file in "${@:8}"; do echo "${file#--from-file=}"; done ;;
"apply -f -") # like the kubelet, update the secret in running pods
	files=$(cat)
	rm /run/secrets/eider-nodes/*
	cp $files /run/secrets/eider-nodes/
	cp $files /run/chart/tls/
	for pod in $(ls /run/pods); do kubelet sync $pod /run/chart; done ;;
"create secret generic "*)
	mkdir /run/secrets/$4
	for file in "${@:5}"; do cp "${file#--from-file=}" /run/secrets/$4/; done ;;
"rollout status statefulset/eider")
	for file in /run/chart/nodes/*; do until ready "$(basename $file .json)"; do sleep 0.1; done; done ;;
"scale statefulset eider --replicas="*)
	for file in /run/chart/nodes/*; do
		pod=$(basename $file .json)
		if [ ${pod##*-} -ge ${4#--replicas=} ]; then scaled $pod /run/chart
		elif [ ! -e /run/pods/$pod/pid ]; then kubelet start $pod /run/chart
		fi
	done ;;
"exec -i "*" -- eider "*) exec within $3 "${@:6}" ;;
"exec "*" -- eider "*) exec within $2 "${@:5}" < /dev/null ;;
*) echo "kubectl $*: not implemented by this stub" >&2; exit 1 ;;
esac
END

cat > /run/tools/helm <<'END'
#!/bin/bash
set -euo pipefail
case $1 in install|upgrade) ;; *) echo "helm $*: not implemented by this stub" >&2; exit 1 ;; esac
new=/run/chart.new
mkdir -p $new/nodes
"$HELM" template "${@:2}" --kube-version 1.30.0 --no-hooks > $new/objects
sed -n '/^ *args:$/,/^ *env:$/s/^ *- //p' $new/objects > $new/args
sed -n 's/^ *checksum\/config: //p' $new/objects > $new/checksum
sed -n 's/^ *fsGroup: //p' $new/objects > $new/group
sed -n '/^ *- name: tls$/{n; s/.*defaultMode: \([0-7]*\).*/\1/p}' $new/objects > $new/mode
cp -r "/run/secrets/$(sed -n 's/^ *secret: {secretName: "\([^"]*\)",.*/\1/p' $new/objects | head -1)" $new/tls
awk -v to=$new/nodes/ '/^  [^ ]*\.json: \|$/ { file = to substr($1, 1, length($1) - 1); next } /^    / && file { print > file; next } { file = "" }' $new/objects
for file in $(ls -r $new/nodes); do # like a StatefulSet: start new pods at once, restart changed ones in reverse order
	pod=${file%.json}
	if [ ! -e /run/pods/$pod/pid ]; then kubelet start $pod $new
	elif ! cmp -s $new/checksum /run/chart/checksum; then
		kubelet stop $pod
		kubelet start $pod $new
		until ready $pod; do sleep 0.1; done
	else kubelet sync $pod $new
	fi
done
for pod in $(ls /run/pods); do
	[ -f $new/nodes/$pod.json ] || scaled $pod $new
done
rm -rf /run/chart
mv $new /run/chart
END
# scaled POD CHART: stop a pod that the StatefulSet no longer includes; delete its volume if the chart says so
cat > /run/tools/scaled <<'END'
#!/bin/bash
set -euo pipefail
[ ! -e /run/pods/$1/pid ] || kubelet stop $1
! grep -q 'whenScaled: Delete' $2/objects || kubelet clear $1
END
chmod +x /run/tools/*
set -x
. /dev/stdin
