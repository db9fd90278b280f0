{{- $name := include "eider.name" . }}
# For traffic between nodes. It includes pods that are not ready, or the nodes could not find each other to bootstrap.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "eider.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector: {{- include "eider.selector" . | nindent 4 }}
  ports:
    - {name: raft, port: 4321, targetPort: raft}
---
# For API clients, browsers and operators.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-api
  labels:
    {{- include "eider.labels" . | nindent 4 }}
    app.kubernetes.io/component: api
  {{- with .Values.api.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.api.type }}
  {{- /* A dry run or a sync needs all its connections at one node. Some load balancers refuse this key. */}}
  {{- if ne .Values.api.type "LoadBalancer" }}
  sessionAffinity: ClientIP
  {{- end }}
  ipFamilyPolicy: PreferDualStack
  selector: {{- include "eider.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 9153, targetPort: http}
    - {name: operators, port: 8053, targetPort: operators}
    {{- if .Values.api.https }}
    - {name: https, port: 443, targetPort: https}
    {{- end }}
