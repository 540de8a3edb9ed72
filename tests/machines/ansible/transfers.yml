# /small is a file system of 1 MiB. Reading /proc/self/mem fails after the file has been opened.
- name: Transfers that fail
  hosts: web-1
  gather_facts: false
  ignore_errors: true
  tasks:
    - name: Copy to a full disk
      copy: {src: "{{ work }}/random.bin", dest: /small/file, mode: "0644"}
      vars: {ansible_remote_tmp: /small/tmp}
    - name: Fetch a missing file
      transfer: {fetch: /no/such/file, to: "{{ work }}/kept/file"}
    - name: Fetch a file that cannot be read
      transfer: {fetch: /proc/self/mem, to: "{{ work }}/kept/file"}
    - name: Write more output than any buffer holds
      raw: head -c 3000000 /dev/zero | tr '\0' x >&2
      register: raw
      no_log: true
      ignore_errors: false
      failed_when: raw.stderr | length != 3000000
