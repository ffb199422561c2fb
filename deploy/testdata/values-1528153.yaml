# Pods, each on a machine of its own. New rooms go to the least busy one.
replicas: 2

# There is no public image yet: run `make image` and push it to a registry of yours.
image:
  repository: fjord
  tag: "" # default: appVersion of the chart
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Name of a secret with the keys api-token, cookie and key-base. Or give the three values, and the chart makes one. For more than
# a trial use your own: values are kept with each release.
existingSecret: ""
apiToken: ""
cookie: ""
keyBase: ""
# While you change them (docs/secrets.md), your secret also has the keys api-token-old, cookie-old and key-base-old.
oldSecrets: false

# Clients connect straight to the machine of their room, so pods use its network. Open the ports api (TCP) and media (UDP) for
# clients on every machine.
hostNetwork: true
ports:
  api: 8080
  media: 50000
  metrics: 9568
  distribution: 9000 # between the nodes

# Addresses where clients reach the machines, by the machine's name in Kubernetes. All or none: without them it is the address
# that Kubernetes knows (status.hostIP), which is a private one with most clouds.
#   node-a: 203.0.113.10
publicAddresses: {}

# Erlang's port mapper, on port 4369. Only needed if other Erlang or Elixir nodes are in the cluster. Another program on the
# machine, such as RabbitMQ, may have the port already.
epmd: false

# How long calls may go on when a pod is to end. It takes no new rooms meanwhile.
drainSeconds: 3600

# Further variables (docs/config.md), such as FJ_WEBHOOK_ALLOW: public
env: {}

resources:
  requests: {cpu: "1", memory: 512Mi}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}

# Lets only the nodes themselves reach the ports between nodes. Most networks of Kubernetes don't apply policies to pods with
# hostNetwork: set a firewall on the machines then.
networkPolicy: true

# For the Prometheus Operator: scrape the nodes, and alert.
serviceMonitor: false
prometheusRule: false
# Labels by which your Prometheus selects the two, such as release: kube-prometheus-stack
monitorLabels: {}

# The dashboard of files/grafana.json in a ConfigMap that Grafana's sidecar finds.
grafanaDashboard: false
