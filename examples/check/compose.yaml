# Runs `synod check` beside a service. Its container must share the network of the service's container.
# Run `npm pack` in a clone of Synod's repository, and put the package synod-*.tgz beside this file.
services:
  web:
    image: nginx
  check:
    build:
      dockerfile_inline: |
        FROM node:26-slim
        WORKDIR /app
        COPY synod-*.tgz ./
        RUN npm install ./synod-*.tgz
        ENV PATH=/app/node_modules/.bin:$$PATH
        USER node
    command: synod check --node web-1
    network_mode: service:web
    environment: [SYNOD_URL, SYNOD_TOKEN]
    init: true
    restart: unless-stopped
