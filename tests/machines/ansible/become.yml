# The account `deploy` needs its password for sudo, and root's password for su.
- name: Become root with a password
  hosts: web-1
  gather_facts: false
  remote_user: deploy
  become: true
  tasks:
    - name: sudo
      command: touch /root/by-sudo
      vars: {ansible_become_password: pässword of deploy}
    - name: su
      become_method: su
      command: touch /root/by-su
      vars: {ansible_become_password: password of root}
    - name: The prompt is not part of the output
      raw: cat; id -un
      vars: {ansible_become_password: pässword of deploy}
      register: raw
      failed_when: raw.stdout != "root\n" or raw.stderr != ""
    - ignore_errors: true
      block:
        - name: sudo with a wrong password
          command: touch /root/never
          vars: {ansible_become_password: wrong}
        - name: sudo without a password
          command: touch /root/never
        - name: su with a wrong password
          become_method: su
          command: touch /root/never
          vars: {ansible_become_password: wrong}
        - name: su without a password
          become_method: su
          command: touch /root/never
        - name: sudo with a prompt that Ansible does not know
          become_flags: -H -S
          ignore_unreachable: true
          command: touch /root/never
          vars: {ansible_timeout: 2}
