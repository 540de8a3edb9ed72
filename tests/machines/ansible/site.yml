# An ordinary playbook, which knows nothing about p2p_admin. ansible_test.py provides `work`, a folder on the control node.
- name: Configure web
  hosts: label_team_shop
  become: true
  vars_files: ["{{ work }}/vault.yml"]
  tasks:
    - name: Create the account
      user: {name: shop, shell: /bin/sh}
    - name: Copy the package
      copy: {src: "{{ work }}/shop.deb", dest: /var/cache/shop.deb, mode: "0644"}
    - name: Install the package
      apt: {deb: /var/cache/shop.deb}
    - name: Write the settings for {{ db_password }}
      template: {src: shop.conf.j2, dest: /etc/shop.conf, owner: shop, mode: "0600"}
      notify: Restart the shop
    - name: Start the shop
      service: {name: shop, state: started, enabled: true}
    - name: Copy a binary file with the name «данные»
      copy: {src: "{{ work }}/random.bin", dest: "/srv/данные 'ü'.bin", mode: "0644"}
    - name: Fetch it back
      become: false
      fetch: {src: "/srv/данные 'ü'.bin", dest: "{{ work }}/fetched"}
    - name: Write a file as the account
      become_user: shop
      copy: {content: "{{ db_password }}\n", dest: /home/shop/password, mode: "0600"}
    - name: Build the index in the background
      shell: sleep 1; echo argument-{{ db_password }} >/srv/index
      args: {creates: /srv/index}
      async: 60
      poll: 1
      when: not ansible_check_mode
    - name: Run a script
      script: {cmd: mark.sh /srv/script-ran, creates: /srv/script-ran}
    - name: Register with the coordinator's machine
      delegate_to: coordinator-8001
      file: {path: "/srv/registered-{{ inventory_hostname }}", state: directory, mode: "0755"}
  handlers:
    - name: Restart the shop
      service: {name: shop, state: restarted}
