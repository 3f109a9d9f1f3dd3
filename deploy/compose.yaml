# One node, on one machine of a cluster. README.md beside this file says how it is used.
name: strongroom

services:
  strongroom:
    image: strongroom
    # It is built here: nobody else's image of this name is fetched.
    pull_policy: never
    # The node sees who calls, IPv6 works, and its metrics stay on the machine's loopback.
    network_mode: host
    # Folders of the machine, so that no `down --volumes` deletes evidence. A disk that is not mounted stops the start.
    volumes:
      - { type: bind, source: /var/lib/strongroom, target: /var/lib/strongroom, bind: { create_host_path: false } }
      - { type: bind, source: /srv/a/strongroom, target: /srv/a, bind: { create_host_path: false } }
      - { type: bind, source: /srv/b/strongroom, target: /srv/b, bind: { create_host_path: false } }
    init: true
    restart: unless-stopped
    stop_grace_period: 60s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # Keys are in this process's memory: no core file.
    ulimits:
      core: { soft: 0, hard: 0 }
      nofile: 16384
    healthcheck:
      test:
        - CMD
        - bash
        - -c
        - exec 3<> /dev/tcp/127.0.0.1/7445 && printf 'GET /health/ready HTTP/1.0\r\n\r\n' >&3 && grep -q '^HTTP/1.. 200' <&3
      interval: 15s
      start_period: 60s
