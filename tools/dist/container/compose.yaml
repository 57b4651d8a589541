# One gateway that serves each provider whose key is set. See docs/containers.md.
services:
  tollgate:
    image: localhost/tollgate:0.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:8080:8080"]  # Read docs/production.md before other hosts can reach it.
    environment:
      TOLLGATE_MASTER_KEY: ${TOLLGATE_MASTER_KEY:?set it to the output of openssl rand -hex 32}
      TOLLGATE_APP_KEY: ${TOLLGATE_APP_KEY:?set it to the output of openssl rand -hex 32}
      TOLLGATE_DRAIN_TIMEOUT_MS: "100000"  # With a file of your own, set drain_timeout_ms there.
      # These are passed on if they are set.
      TOLLGATE_KEK:
      OPENAI_API_KEY:
      ANTHROPIC_API_KEY:
      GEMINI_API_KEY:
      HTTPS_PROXY:
      NO_PROXY:
    volumes:
      - data:/data
      # - ./tollgate.yaml:/etc/tollgate/tollgate.yaml:ro
    sysctls:
      net.ipv4.tcp_slow_start_after_idle: 0  # keeps connections fast where the host does not allow BBR
    read_only: true
    cap_drop: [ALL]
    security_opt:
      - no-new-privileges:true
      # - seccomp=./tollgate-seccomp.json  # allows io_uring; without it the gateway uses epoll
    stop_grace_period: 120s  # longer than drain_announce_ms and drain_timeout_ms together
    healthcheck:
      test: [CMD, /usr/bin/tollgate, health]
      interval: 10s
      timeout: 5s
      start_period: 60s

volumes:
  data:
