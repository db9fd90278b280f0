# Installs and upgrades a cluster on Debian or Ubuntu hosts, and deploys configuration changes and new
# certificates. See docs/install.md for usage.
- name: Deploy one node at a time
  hosts: nameservers
  serial: 1
  any_errors_fatal: true # leave the remaining hosts unchanged
  gather_facts: false
  become: true
  roles: [eider]

- name: Verify the cluster
  hosts: nameservers
  gather_facts: false
  become: true
  tasks:
    - name: Wait until all nodes have joined
      ansible.builtin.command: eider cluster wait --all --timeout 2m
      changed_when: false
      run_once: true
