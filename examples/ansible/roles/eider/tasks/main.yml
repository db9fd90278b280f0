# An invalid configuration stops the play here, before any host is changed.
- name: Collect the files of this node
  ansible.builtin.command: eider cluster files -c cluster-config.json {{ inventory_hostname }} nodes/{{ inventory_hostname }}
  args:
    chdir: "{{ eider_files }}"
  delegate_to: localhost
  become: false
  changed_when: false

- name: Check whether the node is running
  ansible.builtin.command: systemctl is-active eider
  register: eider_runs
  changed_when: false
  failed_when: false

- name: Leave a running node to the next play
  ansible.builtin.meta: end_host
  when: eider_runs.rc == 0 and eider_only_stopped | default(false)

- name: Wait until all nodes are healthy before changing this one
  ansible.builtin.command: eider cluster wait --all --timeout 2m
  changed_when: false
  when: eider_runs.rc == 0

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ eider_package }}"
    dest: /var/cache/eider.deb
    mode: "0644"

- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/eider.deb

- name: Copy the secret, and keep the previous one
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: /etc/eider/secret.key
    owner: root
    group: eider
    mode: "0640"
    backup: true
  with_fileglob: "{{ eider_files }}/nodes/{{ inventory_hostname }}/secret.key"
  diff: false
  register: eider_secret

- name: Stop if the keys need the previous secret
  ansible.builtin.shell: |
    sleep {{ 21 if eider_secret is changed else 0 }} # the status can be 20 seconds old
    if eider cluster health | grep -F 'CRITICAL secret_wrong: node {{ inventory_hostname }}:'; then
      ! eider cluster status --json | grep '"remembered"'
    fi
  changed_when: false
  when: eider_runs.rc == 0

- name: Let the service read its certificates, and only root change them
  ansible.builtin.file:
    path: /etc/eider/tls
    state: directory
    follow: false
    owner: root
    group: eider
    mode: "0750"

- name: Copy the configuration and certificates
  ansible.builtin.copy:
    src: "{{ eider_files }}/nodes/{{ inventory_hostname }}/"
    dest: /etc/eider/
    owner: root
    group: eider
    mode: "0640"
    directory_mode: "0750"

# The next tasks depend on the state of the host, so that they also finish the work of a run that failed.
- name: Finish an upgrade that rejected the previous configuration
  ansible.builtin.shell: if dpkg-query -s eider | grep -qE '^Status:.* (unpacked|half-configured)'; then dpkg --configure eider; fi
  register: eider_upgrade
  changed_when: eider_upgrade.stdout | length > 0
  when: eider_runs.rc == 0

- name: Reload the configuration once the node has started
  ansible.builtin.shell: eider cluster wait --timeout 2m > /dev/null && eider config reload --json
  register: eider_reload
  changed_when: eider_reload.rc == 0 and (eider_reload.stdout | from_json).changed | length > 0
  when: eider_runs.rc == 0

- name: Restart the node if a change requires it
  ansible.builtin.systemd:
    name: eider
    state: restarted
  when: eider_reload is not skipped and (eider_reload.stdout | from_json).waits | length > 0

- name: Enable and start the node
  ansible.builtin.systemd:
    name: eider
    enabled: true
    state: started

- name: Wait until all nodes are healthy before changing the next one
  ansible.builtin.command: eider cluster wait --all --timeout 2m
  changed_when: false
  when: eider_runs.rc == 0
