---
# These settings are merged into the watchdog's inventory. Copy this file to /etc/proxmox-watchdog/patching.yml.
# All variables are in roles/patch_guest/defaults/main.yml.
lxc_containers:
  vars:
    auto_reboot: true

docker_vms:
  vars:
    ansible_user: debian
    autoremove: true

all:
  hosts:
    web1:
      service_check: curl --fail --silent --show-error http://localhost/healthz
    db1:
      ansible_host: 192.0.2.21
      auto_reboot: false
      service_check: pg_isready
