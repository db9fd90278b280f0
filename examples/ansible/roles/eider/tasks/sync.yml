# The copy has the secrets of the keys, so only root can read it, and it does not stay.
- name: Create a private directory
  ansible.builtin.tempfile:
    state: directory
    suffix: eider
  register: eider_copy
  changed_when: false

- name: Apply the declared configuration
  block:
    - name: Copy eider.json with its zone files and secrets
      ansible.builtin.copy:
        src: "{{ eider_declared }}/"
        dest: "{{ eider_copy.path }}/"
        mode: "0600"
        directory_mode: "0700"
      diff: false
      changed_when: false

    - name: Sync zones, keys, views and rules
      ansible.builtin.command:
        argv: "{{ ['eider', 'sync', '--yes', '--json'] + (['--force=' + eider_sync_force] if eider_sync_force else []) + ['eider.json'] }}"
        chdir: "{{ eider_copy.path }}"
      register: eider_sync
      changed_when: eider_sync.rc == 0 and (eider_sync.stdout | from_json).has_changes
  always:
    - name: Delete the copy
      ansible.builtin.file:
        path: "{{ eider_copy.path }}"
        state: absent
      changed_when: false
