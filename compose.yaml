# Run `docker compose run --rm --build watchdog setup`, then `docker compose up --detach`. See docs/container.md.
services:
  watchdog:
    build:
      context: .
      args:
        # More Debian packages, such as `git` for `images.repositories`.
        PACKAGES: ${PACKAGES:-}
    image: proxmox-watchdog
    restart: unless-stopped
    # The watchdog turns outlets back on before it exits, which can take a while.
    stop_grace_period: 3m
    # The watchdog uses this machine's network, so that it can reach the hosts and the power strip without
    # depending on Docker's networking. In a VM, it also recognizes that VM by its network card.
    network_mode: host
    init: true
    read_only: true
    # Image checks clone Git repositories here.
    tmpfs: [/tmp]
    cap_drop: [ALL]
    cap_add: [NET_RAW]
    # These variables configure the watchdog if you do not use `setup`. See docs/configuration.md#environment.
    environment:
      # Update windows, quiet hours and the report use UTC unless you put a line such as TZ=Europe/Berlin into `.env`.
      TZ:
      MODE: dry-run
      KASA_PASSWORD: ${KASA_PASSWORD:-}
      # If Docker runs in a VM or an LXC container: that guest's ID, or `none` if it is on none of the hosts. See
      # docs/container.md#docker-in-a-vm.
      RUNS_IN: ${RUNS_IN:-}
      ACCEPT_SELF_CUT: ${ACCEPT_SELF_CUT:-}
    volumes:
      - config:/etc/proxmox-watchdog
      - state:/var/lib/proxmox-watchdog
volumes:
  config:
  state:
