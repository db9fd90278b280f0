# Installs and upgrades a cluster on Debian or Ubuntu hosts, and deploys configuration changes and new
# certificates. It can also apply a file of `eider sync`. See docs/offline-ca.md and docs/git.md for usage.
- name: Deploy the nodes that are not running, since the others wait for them
  hosts: nameservers
  serial: 1
  any_errors_fatal: true
  gather_facts: false
  become: true
  vars: {eider_only_stopped: true}
  roles: [eider]

- name: Deploy one running node at a time
  hosts: nameservers
  serial: 1
  any_errors_fatal: true # leave the remaining hosts unchanged
  gather_facts: false
  become: true
  pre_tasks:
    - name: Skip a node that has just been deployed
      ansible.builtin.meta: end_host
      when: eider_runs.rc != 0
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

- name: Apply the declared zones, keys, views and rules through one host
  hosts: nameservers
  any_errors_fatal: true
  gather_facts: false
  become: true
  run_once: true
  tags: [sync]
  tasks:
    - name: Sync
      ansible.builtin.import_role:
        name: eider
        tasks_from: sync
      when: eider_declared | length > 0
