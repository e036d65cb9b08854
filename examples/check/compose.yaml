# Runs `synod check` beside a service. Its container must share the network of the service's container.
# Run `npm pack` in a clone of Synod's repository, and put the package synod-*.tgz beside this file.
services:
  web:
    image: nginx
  check:
    build:
      dockerfile_inline: |
        FROM node:24-slim
        COPY synod-*.tgz /tmp/
        RUN npm install --global /tmp/synod-*.tgz
        USER node
    command: synod check --node web-1
    network_mode: service:web
    environment: [SYNOD_URL, SYNOD_TOKEN]
    init: true
    restart: unless-stopped
