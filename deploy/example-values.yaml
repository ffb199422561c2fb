# Three pods under one name, with the settings that `fjord init` writes. docs/operate/kubernetes.md has the steps,
# and fjord/values.yaml all other values. Add to the keys that this file has: Helm keeps only the last of two `env` keys.
replicas: 3

# The name under which you have pushed the image. Give each new image a new tag, or the pods keep the old one.
image:
  repository: registry.example.com/fjord
  tag: "1.2.3"

existingClusterSecret: fjord

# Clients reach the pods at this name, and each single pod at a name below it. Both must lead to your ingress controller.
spanning:
  host: media.example.com
ingress:
  enabled: true
  className: nginx
  tlsSecretName: tls # for media.example.com and *.media.example.com
  podDomain: media.example.com

env:
  # The pages of these sites may join calls, besides Fjord's own.
  FJ_CHECK_ORIGIN: https://app.example.com
  # Your backend signs join tokens with this secret.
  FJ_JOIN_KEY: {valueFrom: {secretKeyRef: {name: fjord, key: join-key}}}
  # Your backend verifies webhooks with this secret.
  FJ_WEBHOOK_SECRET: {valueFrom: {secretKeyRef: {name: fjord, key: webhook-secret}}}
