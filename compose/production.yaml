# The README's server, or one server of its cluster. The settings are in fjord.env beside this file,
# and are the same on all servers. docs/start/docker.md has the steps.
services:
  fjord:
    image: ${FJORD_IMAGE:-fjord}
    restart: unless-stopped
    stop_grace_period: 11m # longer than the drain timeout, also if fjord.env sets FJ_DRAIN_TIMEOUT
    env_file: fjord.env
    environment:
      FJORD_DEFAULT_DRAIN_TIMEOUT: 10m # for a cluster; a single server stops at once
    ports:
      - 80:80
      - 443:443
      - 50000:50000/udp
      # Only a cluster listens on these two. Open them only for its other servers.
      - 4369:4369
      - 9000:9000
    volumes:
      - resources:/app/fishjam_resources # rooms, keys, the certificate and recordings

volumes:
  resources:
