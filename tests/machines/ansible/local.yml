# The variable PLACE is "control" in Ansible's own environment, and is not set on the machines.
- hosts: web-1
  gather_facts: false
  tasks:
    - name: Each item of a loop has its own connection
      shell: echo "$PLACE"
      connection: "{{ item }}"
      loop: [local, ssh, ansible.builtin.local]
      register: places
      failed_when: places.stdout != ('control' if 'local' in item else '')

- hosts: web-1
  connection: local
  gather_facts: false
  remote_user: no-such-account
  tasks:
    - name: Ansible knows that the task is local, so it starts in the playbook's folder
      command: pwd
      register: folder
      failed_when: folder.stdout != playbook_dir | realpath
    - copy: {content: "{{ inventory_hostname }}", dest: "{{ work }}/local.txt"}
    - fetch: {src: "{{ work }}/local.txt", dest: "{{ work }}/local-fetched.txt", flat: true}
    - assert: {that: "lookup('file', work ~ '/local-fetched.txt') == 'web-1'"}
    - name: A delegated task runs on its machine
      raw: test -z "$PLACE"
      delegate_to: web-2
      remote_user: root
