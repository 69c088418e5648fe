---
# To use a static inventory instead of the watchdog's, run: ANSIBLE_INVENTORY=/path/to/hosts.yml patch-guests
# Guests are patched in this order. proxmox_vmid identifies the guest to snapshot.
lxc_containers:
  hosts:
    dns1:
      ansible_host: 192.0.2.10
      proxmox_vmid: 110

docker_vms:
  hosts:
    apps1:
      ansible_host: 192.0.2.20
      ansible_user: debian
      proxmox_vmid: 120
