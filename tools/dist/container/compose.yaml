# One gateway that serves each provider whose key is set. See docs/containers.md.
services:
  tollgate:
    image: localhost/tollgate:0.8.0
    restart: unless-stopped
    ports: ["127.0.0.1:8080:8080"]  # Read docs/production.md before other hosts can reach it.
    environment: {
      TOLLGATE_MASTER_KEY: "${TOLLGATE_MASTER_KEY:?set it to the output of openssl rand -hex 32}",
      TOLLGATE_APP_KEY: "${TOLLGATE_APP_KEY:?set it to the output of openssl rand -hex 32}",
      # These are passed on if the shell or a file .env sets them. Add any others that your own file names.
      TOLLGATE_KEK, HTTPS_PROXY, NO_PROXY,
      OPENAI_API_KEY, OPENAI_BASE_URL, OPENAI_API_BASE,
      ANTHROPIC_API_KEY, ANTHROPIC_BASE_URL, ANTHROPIC_API_BASE,
      GEMINI_API_KEY, GOOGLE_API_KEY, GOOGLE_GEMINI_BASE_URL, GEMINI_API_BASE,
      AZURE_API_KEY, AZURE_OPENAI_API_KEY, AZURE_API_BASE, AZURE_OPENAI_ENDPOINT,
      AWS_BEARER_TOKEN_BEDROCK, AWS_BEDROCK_RUNTIME_ENDPOINT, AWS_REGION,
      VERTEXAI_API_BASE,
      MISTRAL_API_KEY, MISTRAL_API_BASE,
      COHERE_API_KEY, CO_API_KEY, COHERE_API_BASE,
      GROQ_API_KEY, GROQ_API_BASE,
      TOGETHER_API_KEY, TOGETHER_AI_API_KEY, TOGETHERAI_API_KEY, TOGETHER_AI_TOKEN, TOGETHER_AI_API_BASE,
      OPENROUTER_API_KEY, OPENROUTER_API_BASE,
      DEEPSEEK_API_KEY, DEEPSEEK_API_BASE,
      XAI_API_KEY, XAI_API_BASE,
      CEREBRAS_API_KEY, CEREBRAS_API_BASE,
      FIREWORKS_API_KEY, FIREWORKS_AI_API_KEY, FIREWORKSAI_API_KEY, FIREWORKS_AI_TOKEN, FIREWORKS_API_BASE,
      PERPLEXITYAI_API_KEY, PERPLEXITY_API_KEY, PERPLEXITY_API_BASE,
      MOONSHOT_API_KEY, MOONSHOT_API_BASE,
      DEEPINFRA_API_KEY, DEEPINFRA_API_BASE,
      SAMBANOVA_API_KEY, SAMBANOVA_API_BASE,
      NVIDIA_NIM_API_KEY, NVIDIA_NIM_API_BASE,
      OLLAMA_API_KEY, OLLAMA_API_BASE,
      HOSTED_VLLM_API_KEY, HOSTED_VLLM_API_BASE, VLLM_API_KEY,
      LLAMAFILE_API_KEY, LLAMACPP_API_BASE, LLAMAFILE_API_BASE, LLAMACPP_API_KEY,
      ZAI_API_KEY, ZAI_API_BASE,
      DASHSCOPE_API_KEY, DASHSCOPE_API_BASE,
      LM_STUDIO_API_KEY, LM_STUDIO_API_BASE,
      LITELLM_PROXY_API_KEY, LITELLM_PROXY_API_BASE,
      OPENAI_LIKE_API_KEY, OPENAI_LIKE_API_BASE,
    }
    volumes:
      - data:/data
      # - ./tollgate.yaml:/etc/tollgate/tollgate.yaml:ro
    sysctls:
      - net.ipv4.tcp_slow_start_after_idle=0  # keeps connections fast where the host does not allow BBR
    read_only: true
    cap_drop: [ALL]
    security_opt:
      - no-new-privileges:true
      # - seccomp=./tollgate-seccomp.json  # allows io_uring; without it the gateway uses epoll
    stop_grace_period: 620s  # longer than drain_announce_ms and drain_timeout_ms together, also in a cluster
    healthcheck:
      test: [CMD, /usr/bin/tollgate, health]
      interval: 10s
      timeout: 5s
      start_period: 60s

volumes:
  data:
