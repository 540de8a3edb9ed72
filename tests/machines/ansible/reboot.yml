- name: Reset and reboot
  hosts: web-2
  gather_facts: false
  remote_user: deploy
  tasks:
    - name: Open a channel before the account is in the group
      raw: id -Gn >/home/deploy/groups-before
    - name: Add the account to the group
      remote_user: root
      user: {name: deploy, groups: backup, append: true}
    - meta: reset_connection
    - name: See the new group
      raw: id -Gn >/home/deploy/groups-after
    - name: Reboot
      remote_user: root
      reboot: {connect_timeout: 3, reboot_timeout: 120}
    - name: Wait for the machine
      wait_for_connection: {timeout: 60}
    - name: Continue after the reboot
      raw: cat /proc/sys/kernel/random/boot_id >/home/deploy/boot-id
