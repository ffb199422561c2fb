# Two nodes that know each other by name (NODES_LIST), on one Docker network.
#
#   docker compose -f compose/nodes-list.yaml up --build
#   curl -X POST -H "authorization: Bearer development" http://localhost:5001/room    (twice)
#
# Then open http://localhost:5001/dashboard (the token is development), or :5002.
#
# 4369 (EPMD) and 9000 (distribution) need no publishing inside one network. Media do, a UDP port for each node. All ports are
# published on 127.0.0.1, for clients on this machine, because everybody knows the token. For a real server, use
# production.yaml.

networks:
  fishjam_network:
    driver: bridge

services:
  fishjam1: &fishjam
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
      FJ_DIST_NODES: "f1@fishjam1 f2@fishjam2"
      FJ_HOST: "localhost:5001"
      FJ_PORT: "5001"
      FJ_METRICS_PORT: "6001"
      FJ_DIST_NODE_NAME: "f1@fishjam1"
      FJ_WEBRTC_TURN_PORT_RANGE: "50001-50001"
    ports:
      - "127.0.0.1:5001:5001"
      - "127.0.0.1:6001:6001"
      - "127.0.0.1:50001:50001/udp"
    volumes:
      - fishjam1:/app/fishjam_resources # persistent rooms and recordings; each node needs its own
    networks:
      - fishjam_network

  fishjam2:
    <<: *fishjam
    environment:
      <<: *environment
      FJ_HOST: "localhost:5002"
      FJ_PORT: "5002"
      FJ_METRICS_PORT: "6002"
      FJ_DIST_NODE_NAME: "f2@fishjam2"
      FJ_WEBRTC_TURN_PORT_RANGE: "50002-50002"
    ports:
      - "127.0.0.1:5002:5002"
      - "127.0.0.1:6002:6002"
      - "127.0.0.1:50002:50002/udp"
    volumes:
      - fishjam2:/app/fishjam_resources

volumes:
  fishjam1:
  fishjam2:
