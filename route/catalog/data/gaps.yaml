# Prices that genai-prices lacks, kept by hand. They give way once it has them. The layout is that of by_hand.yaml.
source: "tollgate, where genai-prices has no price"
providers:
- name: "openai"
  models:
  - { names: "dall-e-3", price: { image: 0.04 } }

- name: "together"
  models:
  - { names: "deepseek-ai/DeepSeek-V3.1", price: { input: 0.6, output: 1.7 } }
