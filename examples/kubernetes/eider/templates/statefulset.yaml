{{- include "eider.checkQuorum" . }}
{{- $name := include "eider.name" . }}
{{- $probed := dict "port" "http" "scheme" (include "eider.scheme" . | upper) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  labels: {{- include "eider.labels" . | nindent 4 }}
  annotations:
    # Tells the next Job the size of a cluster that `kubectl scale` has stopped.
    eider/replicas: {{ .Values.replicas | quote }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # Bootstrapping and recovery from a full outage need all pods at once. Upgrades are still rolling, but do not wait for
  # pods that are down: eider.checkQuorum and the preStop hook protect the quorum.
  podManagementPolicy: Parallel
  # A node is ready once it can answer from its disk, but rejoins the cluster slightly later. Kubernetes 1.30 ignores this pause.
  minReadySeconds: 10
  # `kubectl scale --replicas=0` stops the cluster temporarily and must not delete its zones.
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain}
  selector:
    matchLabels: {{- include "eider.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "eider.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        # Restarts the pods when the configuration changes.
        checksum/config: {{ include "eider.config" (list . 0) | sha256sum }}
        {{- if .Values.metrics.annotations }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "9153"
        prometheus.io/scheme: {{ include "eider.scheme" . }}
        {{- end }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 330 # the preStop hook, and 30 s for the node
      securityContext:
        {{- include "eider.podSecurity" . | nindent 8 }}
        {{- if .Values.api.https }}
        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "443"}]
        {{- end }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "eider.selector" $ | nindent 14 }}
        {{- end }}
      {{- include "eider.placement" . | nindent 6 }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: eider
          {{- include "eider.image" . | nindent 10 }}
          args: {{- concat (list "node" "--node" "$(POD)" "--config" "/etc/eider/nodes/$(POD).json" "--log-format" "json") .Values.args | toYaml | nindent 12 }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # Commands in the pod read this file, and not that of the image.
            - {name: EIDER_POD_CONFIG, value: /etc/eider/nodes/$(POD).json}
            {{- if .Values.certificates.extraCA }}
            - {name: EIDER_EXTRA_CA_FILE, value: /etc/eider/extra-ca/ca.crt}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: dns, containerPort: 10053, protocol: UDP}
            - {name: dns-tcp, containerPort: 10053}
            {{- range $protocol, $port := include "eider.encrypted" . | fromJson }}
            - {name: dns-{{ $protocol }}, containerPort: {{ last $port }}, protocol: {{ first $port }}}
            {{- end }}
            - {name: raft, containerPort: 4321}
            - {name: operators, containerPort: 8053}
            - {name: http, containerPort: 9153}
            {{- if .Values.api.https }}
            - {name: https, containerPort: 443}
            {{- end }}
          # After a crash, a node verifies its files before it starts: up to an hour for a very large store.
          startupProbe:
            httpGet: {{- merge (dict "path" "/health") $probed | toYaml | nindent 14 }}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 720
            terminationGracePeriodSeconds: 30
          # Must not depend on a quorum: a node without one still answers queries.
          livenessProbe:
            httpGet: {{- merge (dict "path" "/health") $probed | toYaml | nindent 14 }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: {{- merge (dict "path" "/ready") $probed | toYaml | nindent 14 }}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            # Wait until the quorum does not need this pod, and then until no proxy sends queries to it. If all pods stop at
            # once, the delay also lets each of them finish its check before the first one exits.
            preStop:
              exec: {command: [eider, cluster, wait, --can-stop, --timeout, 5m, --delay, 5s]}
          securityContext: {{- include "eider.containerSecurity" . | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/eider}
            - {name: tmp, mountPath: /tmp} # for zones that are loaded from a pipe
            - {name: config, mountPath: /etc/eider/nodes, readOnly: true}
            - {name: tls, mountPath: /etc/eider/tls, readOnly: true}
            {{- if .Values.certificates.dns }}
            - {name: dns, mountPath: /etc/eider/dns, readOnly: true}
            {{- end }}
            {{- if .Values.certificates.http }}
            - {name: http, mountPath: /etc/eider/http, readOnly: true}
            {{- end }}
            {{- if .Values.certificates.extraCA }}
            - {name: extra-ca, mountPath: /etc/eider/extra-ca, readOnly: true}
            {{- end }}
            {{- if .Values.backupVolume }}
            - {name: backup, mountPath: /var/backups/eider}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: config
          configMap: {name: {{ $name | quote }}}
        - name: tls
          secret: {secretName: {{ include "eider.nodeSecret" . | quote }}, defaultMode: 0440}
        {{- with .Values.certificates.dns }}
        - name: dns
          secret: {secretName: {{ . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.certificates.http }}
        - name: http
          secret: {secretName: {{ . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.certificates.extraCA }}
        - name: extra-ca
          secret: {secretName: {{ . | quote }}, items: [{key: ca.crt, path: ca.crt}], defaultMode: 0440}
        {{- end }}
        {{- with .Values.backupVolume }}
        - name: backup
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size | quote }}}}
