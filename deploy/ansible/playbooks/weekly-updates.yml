---
- name: Update LXC containers
  ansible.builtin.import_playbook: update-lxc-containers.yml

- name: Update Docker VMs
  ansible.builtin.import_playbook: update-docker-vms.yml
