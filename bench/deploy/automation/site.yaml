# MariaDB on DRBD under Pacemaker, with the modules of ansible-core. The inventory has the variables.

- name: Configure the nodes
  hosts: cluster
  tasks:
    - name: Install the packages
      ansible.builtin.apt:
        name: "{{ packages }}"
        state: present

    - name: Write Corosync's configuration
      ansible.builtin.template:
        src: corosync.conf.j2
        dest: /etc/corosync/corosync.conf
        mode: "0644"
      notify: Restart Corosync

    - name: Write Corosync's key
      ansible.builtin.copy:
        src: "{{ corosync_key }}"
        dest: /etc/corosync/authkey
        mode: "0400"
      notify: Restart Corosync

    - name: Write DRBD's resource
      ansible.builtin.template:
        src: mysql.res.j2
        dest: /etc/drbd.d/mysql.res
        mode: "0644"

    - name: Create the folder for MariaDB's log
      ansible.builtin.file:
        path: /var/log/mysql
        state: directory
        owner: mysql
        mode: "0755"

    - name: Restart Corosync now if its configuration has changed
      ansible.builtin.meta: flush_handlers

    - name: Start the cluster
      ansible.builtin.systemd_service:
        name: "{{ item }}"
        state: started
        enabled: true
      environment:
        SYSTEMCTL_SKIP_SYSV: "1"  # as the other tools: update-rc.d fails in the lab's image
      loop:
        - corosync
        - pacemaker

  handlers:
    - name: Restart Corosync
      ansible.builtin.systemd_service:
        name: corosync
        state: restarted

- name: Create the volume, with an empty database
  hosts: storage
  gather_facts: false
  tasks:
    - name: Look for the volume
      ansible.builtin.stat:
        path: /var/lib/drbd/mysql.created
      register: volume_created

    - name: Create the volume
      when: not volume_created.stat.exists
      block:
        - name: Load DRBD
          ansible.builtin.command: modprobe drbd

        - name: Create DRBD's metadata
          ansible.builtin.command: drbdadm create-md --force mysql

        - name: Start DRBD
          ansible.builtin.command: drbdadm up mysql

        - name: Wait until both sides are connected
          ansible.builtin.command: drbdadm cstate mysql
          register: replication
          until: replication.stdout == "Connected"
          retries: 60
          delay: 1
          changed_when: false

        - name: Skip the first synchronisation, as both disks are new
          ansible.builtin.command: drbdadm new-current-uuid --clear-bitmap mysql/0
          run_once: true

        - name: Promote one side
          ansible.builtin.command: drbdadm primary mysql
          run_once: true

        - name: Create the file system
          ansible.builtin.command: mkfs.ext4 -q {{ volume.device }}
          run_once: true

        - name: Mount it
          ansible.builtin.command: mount {{ volume.device }} /var/lib/mysql
          run_once: true

        - name: Let MariaDB write to it
          ansible.builtin.file:
            path: /var/lib/mysql
            owner: mysql
            group: mysql
          run_once: true

        - name: Create the system tables
          ansible.builtin.command: "{{ create_database }}"
          run_once: true

        - name: Unmount it
          ansible.builtin.command: umount /var/lib/mysql
          run_once: true

        - name: Stop DRBD, which Pacemaker starts from now on
          ansible.builtin.command: drbdadm down mysql

        - name: Remember the volume
          ansible.builtin.file:
            path: /var/lib/drbd/mysql.created
            state: touch
            mode: "0644"

- name: Configure the cluster
  hosts: cluster[0]
  gather_facts: false
  tasks:
    - name: Write the resources
      ansible.builtin.template:
        src: resources.crm.j2
        dest: /etc/corosync/resources.crm
        mode: "0600"
      notify: Load the resources

  handlers:
    - name: Wait until all nodes are online
      ansible.builtin.command: crm_mon --one-shot --output-as=xml
      register: status
      until: status.stdout | regex_findall('<node [^>]*online="true"[^>]* pending="false"') | length == nodes | length
      retries: 120
      delay: 1
      changed_when: false
      listen: Load the resources

    - name: Load the resources with crmsh
      ansible.builtin.command: crm --force configure load update /etc/corosync/resources.crm
      listen: Load the resources
