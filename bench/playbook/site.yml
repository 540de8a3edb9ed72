# 20 tasks that install a small application. ../ansible_tables.py checks what they leave in each machine's folder.
- name: Install the shop
  hosts: all
  gather_facts: false
  vars:
    folder: "{{ place }}/{{ inventory_hostname }}"
  tasks:
    - name: Gather facts
      setup:
    - name: Find out where tasks run
      command: readlink /proc/self/ns/net
      register: namespace_link
      changed_when: false
    - name: Look for an earlier installation
      stat: {path: "{{ folder }}/current"}
      register: earlier
      failed_when: earlier.stat.exists
    - name: Create the folder for settings
      file: {path: "{{ folder }}/etc", state: directory, mode: "0750"}
    - name: Create the folder for the release
      file: {path: "{{ folder }}/releases/1", state: directory, mode: "0755"}
    - name: Copy the program
      copy: {src: "{{ place }}/program", dest: "{{ folder }}/releases/1/program", mode: "0755"}
    - name: Read the program's checksum
      stat: {path: "{{ folder }}/releases/1/program", checksum_algorithm: sha256}
      register: program
    - name: Write the settings
      template: {src: shop.conf.j2, dest: "{{ folder }}/etc/shop.conf", mode: "0640"}
    - name: Write the same settings again, which changes nothing
      template: {src: shop.conf.j2, dest: "{{ folder }}/etc/shop.conf", mode: "0640"}
    - name: Write the password
      copy: {content: "{{ inventory_hostname }}-password\n", dest: "{{ folder }}/etc/password", mode: "0600"}
    - name: Change a setting
      lineinfile: {path: "{{ folder }}/etc/shop.conf", regexp: "^workers ", line: workers 8}
    - name: Add a setting
      lineinfile: {path: "{{ folder }}/etc/shop.conf", line: cache on}
    - name: Keep a setting that is already right
      lineinfile: {path: "{{ folder }}/etc/shop.conf", regexp: "^port ", line: port 8080}
    - name: Check the settings
      command: grep -qx "workers 8" {{ folder }}/etc/shop.conf
      changed_when: false
    - name: Take a lock
      command: mkdir {{ folder }}/lock
    - name: Activate the release
      file: {path: "{{ folder }}/current", src: releases/1, state: link}
    - name: Keep a copy of the settings
      command: cp -p {{ folder }}/etc/shop.conf {{ folder }}/current/shop.conf
    - name: Record the installation
      shell: umask 022; echo installed >> {{ folder }}/log
    - name: Release the lock
      file: {path: "{{ folder }}/lock", state: absent}
    - name: Check the active program
      stat: {path: "{{ folder }}/current/program"}
      register: active
      failed_when: not active.stat.executable
