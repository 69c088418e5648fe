---
- name: Update LXC containers
  hosts: lxc_containers
  # One at a time; the first guest that fails ends the run.
  serial: 1
  gather_facts: false
  become: true
  roles:
    - patch_guest
