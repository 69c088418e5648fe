---
- name: Update LXC containers
  hosts: lxc_containers
  # Guests are patched one at a time, and the first failure stops the run.
  serial: 1
  gather_facts: false
  become: true
  roles:
    - patch_guest
