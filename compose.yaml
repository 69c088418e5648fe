# Start this with `docker compose up --detach --build`. See docs/install.md#container.
services:
  watchdog:
    build: .
    image: proxmox-watchdog
    restart: unless-stopped
    # The watchdog turns outlets back on before it exits, which can take a while.
    stop_grace_period: 3m
    # The watchdog uses this machine's network, so that it can reach the hosts and the strip even when other things
    # fail.
    network_mode: host
    init: true
    read_only: true
    cap_drop: [ALL]
    cap_add: [NET_RAW]
    environment:
      MODE: dry-run
      HOSTS: REPLACE-ME
      KASA_IP: REPLACE-ME
      KASA_USERNAME: REPLACE-ME
      KASA_PASSWORD: ${KASA_PASSWORD:-REPLACE-ME}
    volumes:
      - state:/var/lib/proxmox-watchdog
      # Uncomment this to use a file instead of `environment`. See docs/configuration.md.
      # - ./config.yaml:/etc/proxmox-watchdog/config.yaml:ro
volumes:
  state:
