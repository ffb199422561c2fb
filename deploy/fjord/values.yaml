# Pods, each on a machine of its own. New rooms go to the least busy one.
# Before you lower this, have the last pods hand over their recordings (docs/operate/kubernetes.md, "Upgrades and scaling").
replicas: 2

# There is no public image yet: run `make image` and push it to a registry of yours.
image:
  repository: fjord
  tag: "" # the tag that you have pushed; default: dev, the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Name of a secret with the keys api-token and cluster-secret, each from `openssl rand -hex 32`. Or give the two values, and the
# chart makes one. For more than a trial use your own: values are kept with each release.
# With a cluster secret, pods connect over TLS, and rooms span pods.
existingClusterSecret: ""
apiToken: ""
clusterSecret: ""

# Instead, as in earlier charts, and for nodes that must connect without TLS: a secret with the keys api-token, cookie and
# key-base, or apiToken and these two values. They also apply beside a cluster secret.
existingSecret: ""
cookie: ""
keyBase: ""

# Previous values, which nodes also accept during a rotation (docs/operate/secrets.md). Each is optional.
oldApiToken: ""
oldClusterSecret: ""
oldCookie: ""
oldKeyBase: ""
# The same for a secret of your own: also read each key's previous value, such as cluster-secret-old, if the secret has it.
oldSecrets: false

# Clients connect straight to the machine of their room, so pods use its network. Open the ports api (TCP) and media (UDP) for
# clients on every machine. With false, pods use the pod network, and these two ports are host ports.
hostNetwork: true
ports:
  api: 8080
  media: 50000
  metrics: 9568
  distribution: 9000 # between the nodes

# Addresses where clients reach the machines, by the machine's name in Kubernetes. All or none: without them it is the address
# that Kubernetes knows (status.hostIP), which is a private one with most clouds.
#   node-a: 203.0.113.10
# List a machine before a pod starts on it, and keep pods off the others with nodeSelector.
publicAddresses: {}
# Host names of the machines, which a certificate can cover. All or none; the default is each machine's address.
#   node-a: a.media.example.com
publicHosts: {}

tls:
  # A secret with tls.crt and tls.key, such as one from cert-manager. The api port and the probes then use HTTPS. The
  # certificate must cover publicHosts and spanning.host. Fjord loads a renewed one without a restart.
  secretName: ""

# Rooms span pods and survive them (docs/cluster/spanning-rooms.md), so clients can connect through the Service or the Ingress.
spanning:
  enabled: auto # true, false, or auto: with a cluster secret
  host: "" # host[:port] at which clients reach that Service or Ingress

service:
  type: ClusterIP # LoadBalancer for spanning rooms without an Ingress
  port: 0 # default: ports.api
  annotations: {}

# HTTP and websockets only: media goes straight to the machines. It needs spanning, podDomain or both.
ingress:
  enabled: false
  className: ""
  tlsSecretName: ""
  # Gives each pod a host, such as fjord-0.media.example.com for media.example.com. With spanning rooms, this is where
  # fishjam_address and the redirects of HLS and WHIP lead; without it they lead to the machines.
  podDomain: ""
  annotations: {}

# Run EPMD on port 4369. Only needed if other Erlang or Elixir nodes are in the cluster. Another program on the
# machine, such as RabbitMQ, may have the port already.
epmd: false

# How long calls may continue on a terminating pod. It accepts no new rooms meanwhile. At most 86400.
# A single pod with a claim stores its rooms and stops at once, unless env has FJ_DRAIN_TIMEOUT.
drainSeconds: 3600

# A PersistentVolumeClaim per pod for rooms, recordings and pending uploads. Without it they are deleted with the pod.
persistence:
  # auto: yes, but an existing StatefulSet keeps what it has.
  enabled: auto # true, false or auto
  size: 20Gi
  storageClass: "" # default: the cluster's
  existingClaim: "" # instead: one ReadWriteMany claim, with a directory for each pod

# More volumes. The file component reads from /app/fishjam_resources/file_component_sources.
extraVolumes: []
extraVolumeMounts: []

# More variables (docs/reference/config.md). They replace the chart's own, and may use $(POD_NAME), $(POD_IP), $(MACHINE) and $(HOST_IP).
#   FJ_WEBHOOK_ALLOW: public
#   FJ_WEBHOOK_SECRET: {valueFrom: {secretKeyRef: {name: webhooks, key: secret}}}
env: {}
# Variables from secrets and config maps, such as [{secretRef: {name: s3}}]. They cannot replace the chart's own, which include
# FJ_CHECK_ORIGIN. Ports, certificates and FJ_DRAIN_TIMEOUT also belong in env, where the chart sees them.
envFrom: []

# An existing service account, such as one with an AWS role for FJ_S3_USE_ROLE.
serviceAccountName: ""

resources:
  requests: {cpu: "1", memory: 512Mi}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}

# Lets only the nodes themselves reach the ports between nodes. Most networks of Kubernetes don't apply policies to pods with
# hostNetwork: set a firewall on the machines then.
networkPolicy: true

# For the Prometheus Operator: scrape the nodes, and alert. With both, the rules see only this release.
serviceMonitor: false
prometheusRule: false
# Labels by which your Prometheus selects the two, such as release: kube-prometheus-stack
monitorLabels: {}

# The dashboard of files/grafana.json in a ConfigMap that Grafana's sidecar finds.
grafanaDashboard: false
