# Two nodes that find each other by a DNS name (DNS), on one Docker network
# whose resolver answers app.dns-network with the addresses of both.
#
#   docker compose -f compose/dns.yaml up --build
#   curl -X POST -H "authorization: Bearer development" http://localhost:4001/room    (twice)
#
# Then open http://localhost:4001/dashboard (the token is development), or :4002.
#
# No node name is set: fishjam@(hostname) becomes fishjam@(address). Media need a published UDP port for each node.
# Everybody knows the token, so all ports are published on 127.0.0.1: for a real server, use production.yaml.

networks:
  dns-network:
    driver: bridge

services:
  app1: &app
    build: ..
    image: ${FJORD_IMAGE:-fjord}
    restart: unless-stopped
    stop_grace_period: 11m # longer than FJ_DRAIN_TIMEOUT: Docker then kills the container, and no notification is sent
    environment: &environment
      FJ_SERVER_API_TOKEN: "development"
      FJ_DRAIN_TIMEOUT: "${FJ_DRAIN_TIMEOUT:-0}" # with 10m, calls continue for up to 10 minutes after docker compose stop
      FJ_SECRET_KEY_BASE: "an-example-use-a-random-one-of-your-own"
      FJ_DIST_ENABLED: "true"
      FJ_DIST_COOKIE: "an-example-use-a-random-one-of-your-own"
      FJ_DIST_STRATEGY_NAME: "DNS"
      FJ_DIST_MODE: "name"
      FJ_DIST_QUERY: "app.dns-network"
      FJ_HOST: "localhost:4001"
      FJ_PORT: "4001"
      FJ_WEBRTC_TURN_PORT_RANGE: "51001-51001"
    ports:
      - "127.0.0.1:4001:4001"
      - "127.0.0.1:51001:51001/udp"
    volumes:
      - app1:/app/fishjam_resources # persistent rooms and recordings; each node needs its own
    networks:
      dns-network:
        aliases:
          - app.dns-network

  app2:
    <<: *app
    environment:
      <<: *environment
      FJ_HOST: "localhost:4002"
      FJ_PORT: "4002"
      FJ_WEBRTC_TURN_PORT_RANGE: "51002-51002"
    ports:
      - "127.0.0.1:4002:4002"
      - "127.0.0.1:51002:51002/udp"
    volumes:
      - app2:/app/fishjam_resources

volumes:
  app1:
  app2:
