---
# A guest with an unsupported operating system often has no SSH server, so it is skipped without connecting.
- name: Check for updates
  ansible.builtin.script: guest.sh {{ 'survey' if ansible_check_mode else 'prepare' }}
  environment:
    DEADLINE: "{{ download_timeout_seconds | int }}"
    MIN_FREE_MIB: "{{ min_free_mib | int }}"
    SERVICE_CHECK: "{{ service_check }}"
    UPGRADE_MODE: "{{ upgrade_mode }}"
    AUTOREMOVE: "{{ autoremove | bool | lower }}"
  check_mode: false
  changed_when: false
  register: patch_guest_survey
  when: proxmox_unpatchable is not defined

# The callback plugin passes each patch_guest_report on to the watchdog.
- name: Record the pending updates
  ansible.builtin.set_fact:
    patch_guest_due: "{{ patch_guest_found }}"
    patch_guest_report: "{{ patch_guest_found }}"
  vars:
    patch_guest_found: >-
      {{ {'skipped': proxmox_unpatchable} if proxmox_unpatchable is defined else patch_guest_survey.stdout_lines | last | from_json }}

- name: Show the pending updates
  ansible.builtin.debug:
    msg: >-
      {{ 'Skipped: ' ~ patch_guest_due.skipped ~ '.' if 'skipped' in patch_guest_due else patch_guest_survey.stdout_lines[:-1] or 'No pending updates.' }}

- name: Patch the guest
  ansible.builtin.include_tasks: patch.yml
  when:
    - not ansible_check_mode
    - "'skipped' not in patch_guest_due"
    - patch_guest_due.packages > 0 or patch_guest_due.unfinished or (patch_guest_due.reboot == 'due' and auto_reboot | bool)

- name: Remove the snapshots
  watchdog_restore_point:
    do: release
  when:
    - not ansible_check_mode
    - "'skipped' not in patch_guest_due"
