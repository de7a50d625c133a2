# Installs, enrolls and upgrades hosts in batches. See docs/operate/enrollment.md#ansible.
- name: Manage Myriarch hosts
  hosts: "{{ myriarch_hosts | default('collectors') }}"
  become: true
  gather_subset: [min]
  serial: "{{ myriarch_batches | default([1, '10%']) }}"
  # The other hosts of a batch finish, so that none is left between two steps. The next batch does not start.
  pre_tasks:
    - name: Stop if a host of an earlier batch failed
      ansible.builtin.assert:
        that: myriarch_failed | length == 0
        fail_msg: "Stopped, because these hosts failed or were unreachable: {{ myriarch_failed | join(', ') }}"
        quiet: true
      vars:
        myriarch_failed: "{{ ansible_play_hosts_all | difference(ansible_play_hosts) }}"
  roles:
    - myriarch_host
