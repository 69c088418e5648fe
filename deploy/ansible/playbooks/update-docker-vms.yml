---
- name: Update Docker VMs
  hosts: docker_vms
  # Guests are patched one at a time, and the first failure stops the run.
  serial: 1
  gather_facts: false
  become: true
  roles:
    - patch_guest
