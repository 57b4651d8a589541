# What the generated files lack or have wrong. The first row that states a field wins, and this file goes before them,
# so narrow patterns stand above wide ones. Keep the layout: ../built_in.c reads it by its indentation.
# A price here also wins over `tollgate catalog update`, so one that is only missing belongs in gaps.yaml.
# The sources are the vendors' documentation and SDKs; "reported" marks what only their users' bug reports tell.
source: "tollgate"
providers:
- name: "anthropic bedrock vertex"
  models:
  # In claude-fable-5-20260203, a date follows the version 5.
  - { names: "!claude-fable-5-20* !claude-mythos-5-20* claude-opus-5-[5-9]* claude-sonnet-5-[5-9]* claude-fable-5-[1-9]* claude-mythos-5-[1-9]*",
      always_thinks: true, refuses_forced_tools: true }
  - { names: "claude-fable-* claude-mythos-5*", always_thinks: true }
  - { names: "claude-sonnet-5-5*", takes_between_tools: true }
  - { names: "claude-opus-4-7*", system_in_place: false }
  - { names: "claude-opus-4-[78]* claude-opus-[5-9]* claude-sonnet-[5-9]* claude-haiku-[5-9]* claude-fable-* claude-mythos-5*",
      use: chat, thinking: adaptive, efforts: [low, medium, high, xhigh, max], refuses_budget: true,
      hides_thinking: true, reasons_for_minutes: true, sampling: never, refuses_prefill: true, system_in_place: true,
      max_output_tokens: 128000 }
  - { names: "claude-opus-4-6* claude-sonnet-4-6*", use: chat, thinking: adaptive, efforts: [low, medium, high, max],
      min_budget_tokens: 1024, refuses_prefill: true, refuses_temperature_with_top_p: true }
  - { names: "claude-*-4-5* claude-opus-4-1*", use: chat, thinking: budget, min_budget_tokens: 1024,
      refuses_temperature_with_top_p: true }
  - { names: "claude-3-7-* claude-*-4 claude-*-4-0 claude-*-4-2025*", use: chat, thinking: budget,
      min_budget_tokens: 1024, lacks_native_schema: true }
  # models.dev has these limits only under some spellings, such as Vertex AI's names with an "@".
  - { names: "claude-opus-4-6* claude-sonnet-4-6*", max_output_tokens: 128000 }
  - { names: "claude-*-4-5* claude-sonnet-4 claude-sonnet-4-0", max_output_tokens: 64000 }
  - { names: "claude-opus-4 claude-opus-4-[01]", max_output_tokens: 32000 }
  - { names: "claude-3-* claude-*-4 claude-*-4-[01]", max_total_tokens: 200000 }
  - { names: "claude-3-5-*", max_output_tokens: 8192 }
  - { names: "claude-3-haiku* claude-3-sonnet* claude-3-opus*", max_output_tokens: 4096 }
  - { names: "claude-3-*", use: chat, thinking: never, lacks_native_schema: true, context_window: 200000 }
  - { names: "claude-*", always_thinks: false }
  # The others cache prompts from 1,024 tokens on.
  - { names: "claude-opus-5* claude-sonnet-5-[5-9]* claude-haiku-5* claude-fable-* claude-mythos-5*", min_cache_tokens: 512 }
  - { names: "claude-opus-4-7* claude-3-haiku* claude-3-5-haiku*", min_cache_tokens: 2048 }
  - { names: "claude-opus-4-[56]* claude-haiku-4-5*", min_cache_tokens: 4096 }
  - { names: "claude-3-sonnet* claude-v2* claude-2* claude-instant*", lacks_prompt_cache: true }

- name: "vertex"
  models:
  - { names: "claude-*-4-[5-9]* claude-opus-[5-9]* claude-sonnet-[5-9]* claude-haiku-[5-9]* claude-fable-* claude-mythos-5*",
      regional_surcharge_percent: 10 }
  - { names: "gemini-3.1-flash-lite* gemini-3.1-flash-image* gemini-3.[5-9]* gemini-[4-9]* gemini-helium*",
      regional_surcharge_percent: 10 }
  # The Gemini API routes these two to newer models, at whose rates prices.yaml has them. Vertex AI does not.
  - { names: "!*-tts !*-tts-* gemini-2.5-pro*", price: { input: 1.25, cached_input: 0.125, output: 10, web_search: 0.035,
      above: { tokens: 200000, input: 2.5, cached_input: 0.25, output: 15 } },
      price_variants: [{ service_tier: batch, price: { input: 0.625, cached_input: 0.125, output: 5, web_search: 0.035,
      above: { tokens: 200000, input: 1.25, cached_input: 0.25, output: 7.5 } } },
      { service_tier: priority, price: { input: 2.25, cached_input: 0.225, output: 18, web_search: 0.035,
      above: { tokens: 200000, input: 4.5, cached_input: 0.45, output: 27 } } }] }
  - { names: "gemini-2.5-flash gemini-2.5-flash-preview-09-2025",
      price: { input: 0.3, cached_input: 0.03, output: 2.5, audio_input: 1, cached_audio_input: 0.1, web_search: 0.035 },
      price_variants: [{ service_tier: batch,
      price: { input: 0.15, cached_input: 0.03, output: 1.25, audio_input: 0.5, cached_audio_input: 0.1, web_search: 0.035 } },
      { service_tier: priority,
      price: { input: 0.54, cached_input: 0.054, output: 4.5, audio_input: 1.8, cached_audio_input: 0.18, web_search: 0.035 } }] }

# At OpenAI's regional hosts, the models since 2026-03-05.
- name: "openai"
  models:
  - { names: "gpt-5.[4-9]* gpt-[6-9]* gpt-realtime-2.[1-9]*", regional_surcharge_percent: 10 }

# In Azure's Data Zones, as LiteLLM's table has them. Embeddings cost the same there.
- name: "azure"
  models:
  - { names: "gpt-4o* gpt-4.1* gpt-[5-9]* gpt-chat-* gpt-realtime* o[134] o[134]-* codex-* computer-use-*",
      regional_surcharge_percent: 10 }

# Each line of GPT keeps the efforts of its newest model, as Pydantic AI's profiles and LiteLLM's table have them.
- name: "openai azure bedrock"
  models:
  - { names: "gpt-[6-9]*-luna* gpt-[6-9]*-terra* gpt-6-sol*", efforts: [none, low, medium, high, xhigh, max] }
  - { names: "gpt-[6-9]*-astra* gpt-[6-9]*-sol* gpt-6-rosalind*", efforts: [low, medium, high, xhigh, max] }
  - { names: "!gpt-6-sol* gpt-[6-9]*-astra* gpt-[6-9]*-sol* gpt-6-rosalind*", always_thinks: true }
  - { names: "gpt-5.6* gpt-[6-9]*", thinking: effort, max_output_tokens: 128000 }

- name: "openai azure"
  models:
  # Which requests need the Responses API is reported.
  - { names: "gpt-*-codex* codex-* gpt-*-pro gpt-*-pro-* o[1-9]-pro* o*-deep-research*", responses_api: always }
  - { names: "gpt-*-healthcare gpt-daybreak-*-latest", responses_api: always }
  - { names: "!*-chat* gpt-5.[45]*", responses_api: for_tools_with_effort }
  - { names: "gpt-5.6*", efforts: [none, low, medium, high, xhigh, max], responses_api: for_tools }
  - { names: "gpt-[6-9]*-luna* gpt-[6-9]*-terra* gpt-6-sol*", sampling: at_effort_none }
  - { names: "gpt-[6-9]*", sampling: never, responses_api: for_tools }
  - { names: "gpt-5.6* gpt-[6-9]*", takes_cache_breakpoints: true }
  # A later generation gets its window with its price, and nothing is refused for it by its name.
  - { names: "gpt-6*", context_window: 922000 }
  - { names: "gpt-5.6* gpt-6*", use: chat }
  - { names: "!*-chat* !*-codex* !*-pro* gpt-5.[56]*", sampling: at_effort_none }
  - { names: "!*-chat* !*-codex* !*-pro* gpt-5.[1-4]*", sampling: without_reasoning }
  - { names: "gpt-5*-codex*", sampling: never }
  - { names: "!*-chat* !o3-mini* gpt-[5-9]* o3 o3-* o4-*", refuses_stop: true }
  - { names: "!*-chat* gpt-[5-9]* o[134] o[134]-*", refuses_penalties: true }
  # The rest of their 400,000 tokens is kept for the answer.
  - { names: "gpt-5 gpt-5-mini gpt-5-nano", context_window: 272000 }
  # A budget reserves no more than the context window, so that must not be rounded down.
  - { names: "gpt-4.1*", context_window: 1047576 }
  # As LiteLLM's table has them.
  - { names: "!gpt-realtime-20* gpt-realtime-[2-9]*", max_output_tokens: 32000 }
  - { names: "gpt-realtime gpt-realtime-1.5 gpt-realtime-mini gpt-4o*-realtime*", max_output_tokens: 4096 }
  - { names: "gpt-*-search-preview* gpt-*-search-api*", always_searches: true }
  - { names: "*-moderation-*", use: moderations }
  - { names: "whisper* gpt-*transcribe*", use: transcription }
  - { names: "tts-* gpt-*-tts", use: speech }
  - { names: "gpt-image-* dall-e-*", use: images }

- name: "openai"
  models:
  - { names: "gpt-4", refuses_json_mode: true, max_output_tokens: 4096 }
  - { names: "gpt-3.5-turbo", refuses_tools: false }
  # Reported: 25 USD a thousand at the models that do not reason.
  - { names: "gpt-4o* gpt-4.1*", dearer_search_preview: true }
  - { names: "gpt-4o-search-preview*", price: { input: 2.5, output: 10, web_search: 0.025 } }
  - { names: "gpt-4o-mini-search-preview*", price: { input: 0.15, cached_input: 0.075, output: 0.6, web_search: 0.025 } }

- name: "gemini vertex"
  models:
  # That of one streamed request. models.dev has the 32,768 of one that is not streamed.
  - { names: "!*-image* !*-tts* !*-live* !*-audio* gemini-4*", max_output_tokens: 65536 }
  - { names: "gemini-3.8-flash* gemini-flash-latest", use: chat, efforts: [low, medium, high], max_output_tokens: 65536 }
  - { names: "gemini-4-hydrogen* gemini-4-neon*", efforts: [low, medium, high, xhigh] }
  - { names: "!*-image* !*-tts* !*-live* !*-audio* gemini-[4-9]*", efforts: [low, medium, high] }
  - { names: "gemini-helium*", refuses_penalties: true, reasons_for_minutes: true }
  # The three refusals are reported.
  - { names: "gemini-[3-9]* gemini-flash-latest gemini-flash-lite-latest gemini-pro-latest", thinking: effort,
      always_thinks: true, refuses_penalties: true, refuses_several_answers: true }
  - { names: "gemini-2.5-*", refuses_penalties: true, refuses_json_with_tools: true }
  - { names: "gemini-2.5-pro*", thinking: budget, min_budget_tokens: 128, always_thinks: true }
  - { names: "!*-image* !*-tts* !*-live* !*-audio* gemini-[23]*-flash* gemini-flash-*latest", context_window: 1048576 }
  # Without its "-latest", this name would get the window of Gemini 1.0 Pro.
  - { names: "gemini-pro-latest", context_window: 1048576 }

- name: "deepseek"
  models:
  - { names: "deepseek-chat deepseek-reasoner", context_window: 1000000 }

# What LiteLLM leaves out for these two, because they refuse it. xAI's API reference says what its limits cover.
- name: "xai"
  models:
  - { names: "!*-non-reasoning* !grok-2* !grok-3 !grok-3-latest !grok-3-fast* !grok-imagine-* *", reasons_beyond_limit: true }
  - { names: "!*-non-reasoning* grok-3-mini* grok-4* grok-code-fast*", refuses_stop: true }
  - { names: "!*-non-reasoning* grok-4* grok-code-fast*", refuses_penalties: true }

# These have only Alibaba's explicit cache, in which a write costs 125 % of the input rate and a read 10 %. Its other
# models cache unasked, and their listed rate of a read is that cache's.
- name: "dashscope dashscope-cn openrouter"
  models:
  - { names: "*qwen3.[56]-plus* *qwen3.[56]-flash* *qwen3.6-max*", needs_cache_marks: true }

- name: "dashscope"
  models:
  - { names: "qwen3.5-plus", price: { input: 0.4, cached_input: 0.04, cache_write: 0.5, output: 2.4,
      above: { tokens: 256000, input: 0.5, cached_input: 0.05, cache_write: 0.625, output: 3 } } }

- name: "dashscope-cn"
  models:
  - { names: "qwen3.5-plus", price: { input: 0.115, cached_input: 0.0115, cache_write: 0.14375, output: 0.688,
      above: { tokens: 128000, input: 0.287, cached_input: 0.0287, cache_write: 0.35875, output: 1.72 } } }
  - { names: "qwen3.5-flash", price: { input: 0.029, cached_input: 0.0029, cache_write: 0.03625, output: 0.287,
      above: { tokens: 128000, input: 0.115, cached_input: 0.0115, cache_write: 0.14375, output: 1.147 } } }
  - { names: "qwen3.6-max-preview", price: { input: 1.32, cached_input: 0.132, cache_write: 1.65, output: 7.9 } }

- name: "moonshot"
  models:
  - { names: "kimi-k2.[5-9]* kimi-k[3-9]*", sampling: never }
  - { names: "kimi-k2-thinking* kimi-k2.[7-9]* kimi-k[3-9]*", always_thinks: true }

- name: "mistral"
  models:
  - { names: "*stral* pixtral* *mixtral*", refuses_audio: true }
  - { names: "mistral-medium-latest", thinking: effort, efforts: [none, high] }
  # The name means mistral-large-4, as models.dev has it. prices.yaml has the price of 2411.
  - { names: "mistral-large-latest", price: { input: 0.7, cached_input: 0.07, output: 2.1 } }

- name: "cohere"
  models:
  - { names: "command*", refuses_json_with_tools: true }
  - { names: "embed-*", use: embeddings }

- name: "together"
  models:
  - { names: "deepseek-ai/DeepSeek-V3.1", use: chat, refuses_images: true, refuses_files: true, context_window: 128000,
      max_output_tokens: 16384 }

- name: "bedrock"
  models:
  - { names: "amazon.titan-text-express-v1", use: chat, thinking: never, refuses_tools: true, refuses_images: true,
      refuses_files: true, context_window: 42000, max_output_tokens: 8000 }
  - { names: "meta.llama3-70b-instruct-v1:0", use: chat, thinking: never, refuses_images: true, context_window: 8192,
      max_output_tokens: 8192 }
  - { names: "claude-3-haiku* claude-3-opus* claude-3-5-sonnet*", lacks_prompt_cache: true }
  - { names: "openai.gpt-5.[45]*", sampling: never }
  # As Pydantic AI's profiles have them. Mantle has the same models under OpenAI's APIs.
  - { names: "openai.gpt-5.6* openai.gpt-[6-9]* openai.gpt-daybreak-* xai.grok-*", converse_refuses_sampling: true }
  - { names: "openai.* qwen.* zai.* moonshot.* moonshotai.* minimax.* nvidia.* google.* xai.* deepseek.v3.[2-9]* deepseek.v[4-9]*",
      converse_refuses_stop: true }
  - { names: "mistral.devstral* mistral.magistral* mistral.ministral-[3-9]* mistral.mistral-large-[3-9]-* mistral.voxtral* writer.palmyra-vision*",
      converse_refuses_stop: true }
  - { names: "openai.* qwen.* moonshot.* moonshotai.*", converse_refuses_media_results: true }
  # As LiteLLM's table has them. A model of an unknown vendor gets cache points, since an ARN may stand for Claude.
  - { names: "qwen.* moonshot.* moonshotai.* minimax.* nvidia.* writer.* ai21.* amazon.titan-* zai.glm-4* *zai.glm-5",
      converse_refuses_cache_points: true }
  - { names: "amazon.ergo-1*", thinking: effort, efforts: [low, medium, high, xhigh, max], always_thinks: true,
      reasons_for_minutes: true, max_output_tokens: 131072, converse_refuses_stop: true, converse_refuses_sampling: true }
  # prices.yaml lacks the rates of long prompts, which LiteLLM's table has from the model cards.
  - { names: "openai.gpt-5.4", price: { input: 2.75, cached_input: 0.275, output: 16.5,
      above: { tokens: 272000, input: 5.5, cached_input: 0.55, output: 24.75 } } }
  - { names: "openai.gpt-5.5", price: { input: 5.5, cached_input: 0.55, output: 33,
      above: { tokens: 272000, input: 11, cached_input: 1.1, output: 49.5 } } }
  - { names: "*global.openai.gpt-5.4", price: { input: 2.5, cached_input: 0.25, output: 15,
      above: { tokens: 272000, input: 5, cached_input: 0.5, output: 22.5 } } }
  - { names: "*global.openai.gpt-5.5", price: { input: 5, cached_input: 0.5, output: 30,
      above: { tokens: 272000, input: 10, cached_input: 1, output: 45 } } }
  # prices.yaml has the commercial rates of the US for the next two groups. These are from LiteLLM's table. The "*"
  # keeps a wildcard from offering them everywhere. GovCloud's gpt-5.4 has the commercial ratio for long prompts.
  - { names: "*us-gov.anthropic.claude-fable-5-1", price: { input: 12, cached_input: 0.3, cache_write: 15, cache_write_1h: 24, output: 60 } }
  - { names: "*us-gov.anthropic.claude-fable-5-2", price: { input: 9.6, cached_input: 0.24, cache_write: 12, cache_write_1h: 19.2, output: 48 } }
  - { names: "*us-gov.anthropic.claude-haiku-5-5", price: { input: 0.12, cached_input: 0.012, cache_write: 0.15, cache_write_1h: 0.24, output: 0.6,
      above: { tokens: 100000, input: 0.6, cached_input: 0.06, cache_write: 0.75, cache_write_1h: 1.2, output: 3 } } }
  - { names: "*us-gov.anthropic.claude-mythos-5-2", price: { input: 9.6, cached_input: 0.24, cache_write: 12, cache_write_1h: 19.2, output: 48 } }
  - { names: "*us-gov.anthropic.claude-opus-4-8", price: { input: 6, cached_input: 0.6, cache_write: 7.5, cache_write_1h: 12, output: 30 } }
  - { names: "*us-gov.anthropic.claude-opus-5", price: { input: 6, cached_input: 0.6, cache_write: 7.5, cache_write_1h: 12, output: 30 } }
  - { names: "*us-gov.anthropic.claude-opus-5-5", price: { input: 4.8, cached_input: 0.24, cache_write: 6, cache_write_1h: 9.6, output: 24 } }
  - { names: "*us-gov.anthropic.claude-sonnet-4-5", price: { input: 3.6, cached_input: 0.36, cache_write: 4.5, cache_write_1h: 7.2, output: 18,
      above: { tokens: 200000, input: 7.2, cached_input: 0.72, cache_write: 9, cache_write_1h: 14.4, output: 27 } } }
  - { names: "*us-gov.anthropic.claude-sonnet-5", price: { input: 2.4, cached_input: 0.24, cache_write: 3, cache_write_1h: 4.8, output: 12 } }
  - { names: "*us-gov.anthropic.claude-sonnet-5-5", price: { input: 2.4, cached_input: 0.12, cache_write: 3, cache_write_1h: 4.8, output: 12 } }
  - { names: "*us-gov.nvidia.nemotron-nano-12b-v2", price: { input: 0.24, output: 0.72 } }
  - { names: "*us-gov.nvidia.nemotron-nano-3-30b", price: { input: 0.072, output: 0.288 } }
  - { names: "*us-gov.nvidia.nemotron-nano-9b-v2", price: { input: 0.072, output: 0.276 } }
  - { names: "*us-gov.nvidia.nemotron-super-3-120b", price: { input: 0.18, output: 0.78 } }
  - { names: "*us-gov.openai.gpt-5.4", price: { input: 3.375, cached_input: 0.3375, output: 20.25,
      above: { tokens: 272000, input: 6.75, cached_input: 0.675, output: 30.375 } } }
  - { names: "*us-gov.openai.gpt-5.6-cyber", price: { input: 16.875, cached_input: 1.6875, cache_write: 21.09375, output: 101.25 } }
  - { names: "*us-gov.openai.gpt-5.6-luna", price: { input: 0.27, cached_input: 0.027, cache_write: 0.3375, output: 1.62,
      above: { tokens: 272000, input: 0.54, cached_input: 0.054, cache_write: 0.675, output: 2.43 } } }
  - { names: "*us-gov.openai.gpt-5.6-terra", price: { input: 2.7, cached_input: 0.27, cache_write: 3.375, output: 16.2,
      above: { tokens: 272000, input: 5.4, cached_input: 0.54, cache_write: 6.75, output: 24.3 } } }
  - { names: "*us-gov.openai.gpt-oss-120b-1:0", price: { input: 0.18, output: 0.72 } }
  - { names: "*us-gov.openai.gpt-oss-20b-1:0", price: { input: 0.084, output: 0.36 } }
  - { names: "*us-gov.xai.grok-4.6", price: { input: 2.64, cached_input: 0.66, output: 7.92 } }
  - { names: "*us-gov.xai.grok-4.7", price: { input: 2.64, cached_input: 0.66, output: 7.92 } }
  # These also differ by the region that is called. Frankfurt stands for Europe.
  - { names: "*apac.amazon.nova-2-lite", price: { input: 0.396, cached_input: 0.099, cache_write: 0, output: 3.311 } }
  - { names: "*apac.amazon.nova-lite", price: { input: 0.063, cached_input: 0.01575, cache_write: 0, output: 0.252 } }
  - { names: "*apac.amazon.nova-micro", price: { input: 0.037, cached_input: 0.00925, cache_write: 0, output: 0.148 } }
  - { names: "*apac.amazon.nova-pro", price: { input: 0.84, cached_input: 0.21, cache_write: 0, output: 3.36 } }
  - { names: "*ca.amazon.nova-lite", price: { input: 0.064, cached_input: 0.016, cache_write: 0, output: 0.256 } }
  - { names: "*eu.amazon.nova-2-lite", price: { input: 0.429, cached_input: 0.10725, cache_write: 0, output: 3.597 } }
  - { names: "*eu.amazon.nova-lite", price: { input: 0.078, cached_input: 0.0195, cache_write: 0, output: 0.312 } }
  - { names: "*eu.amazon.nova-micro", price: { input: 0.046, cached_input: 0.0115, cache_write: 0, output: 0.184 } }
  - { names: "*eu.amazon.nova-pro", price: { input: 1.05, cached_input: 0.2625, cache_write: 0, output: 4.2 } }
  - { names: "*eu.deepseek.v3.2", price: { input: 0.74, output: 2.22 } }
  - { names: "*jp.amazon.nova-2-lite", price: { input: 0.396, cached_input: 0.099, cache_write: 0, output: 3.311 } }
  - { names: "writer.palmyra-x5*", context_window: 1040000 }
  - { names: "amazon.nova-* meta.llama*", lacks_native_schema: true }

# The three clouds sell flex at the rates of a batch. prices.yaml lacks them for most models.
- name: "azure bedrock gemini vertex"
  models:
  - { names: "!*claude* *", flex_as_batch: true }

# What holds whoever serves the model.
- name: "*"
  models:
  - { names: "gpt-[5-9]* o[134] o[134]-* gemini-[3-9]* *deepseek-r1* *deepseek-v4* *-thinking*", reasons_for_minutes: true }
  # Reported.
  - { names: "*deepseek-v4* deepseek-reasoner deepseek-flash", wants_reasoning_back: true }
  - { names: "*glm-4.[5-9]* *glm-4p[5-9]* *glm-[5-9]* *kimi-k[2-9]* *mimo-v[2-9]*", wants_reasoning_back: true }
  - { names: "*gemini-*-image* *nano-banana* *gpt-[5-9]*-image*", makes_images: true }
  - { names: "gpt-image-* chatgpt-image-*", only_base64_images: true }
  - { names: "*claude* *anthropic.*", vendor: anthropic }
  - { names: "*gpt-* o[134] o[134]-*", vendor: openai }
  - { names: "*gemini-* *gemma-*", vendor: google }
  - { names: "*deepseek*", vendor: deepseek }
  - { names: "*stral* *xtral*", vendor: mistral }
  - { names: "command* *cohere*", vendor: cohere }
  - { names: "*llama*", vendor: meta }
  - { names: "amazon.*", vendor: amazon }
  - { names: "*grok-*", vendor: xai }
