# A chat on two nodes, and a third to add later, without anything else to run.
#
#   docker compose -f compose/chat.yaml up --build            http://localhost:4001, http://localhost:4002
#   docker compose -f compose/chat.yaml up --build chat3      adds http://localhost:4003
#
# The third lists one node of the cluster and learns of the other from it.

networks:
  chat_network:
    driver: bridge

services:
  chat1: &chat
    build:
      context: ..
      dockerfile: examples/chat/Dockerfile
    image: ${CHAT_IMAGE:-fjord-chat}
    restart: unless-stopped
    environment: &environment
      CHAT_NODE: "gossipy@chat1"
      CHAT_NODES: "gossipy@chat1 gossipy@chat2"
      CHAT_COOKIE: "secret"
    ports:
      - "127.0.0.1:4001:4000"
    networks:
      - chat_network

  chat2:
    <<: *chat
    environment:
      <<: *environment
      CHAT_NODE: "gossipy@chat2"
    ports:
      - "127.0.0.1:4002:4000"

  chat3:
    <<: *chat
    profiles: ["third"]
    environment:
      <<: *environment
      CHAT_NODE: "gossipy@chat3"
      CHAT_NODES: "gossipy@chat1"
    ports:
      - "127.0.0.1:4003:4000"
