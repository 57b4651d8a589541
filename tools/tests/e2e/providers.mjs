// A gateway in front of every kind of simulated provider.
import { openWorld } from "./harness.mjs";

export const PROVIDERS = {
  openai: { base: "/v1" },
  openai_compatible: { base: "/v1" },
  azure: { base: "" },
  "azure-v1": { kind: "azure", base: "/openai/v1" },
  groq: { base: "/groq/openai/v1" },
  together: { base: "/together/v1" },
  anthropic: { base: "/v1" },
  gemini: { base: "/v1beta" },
  mistral: { base: "/mistral/v1" },
  cohere: { base: "/v2" },
  bedrock: { base: "", credential: "access_key_id: AKIDEXAMPLE, secret_access_key: mock-secret/key+1, region: eu-west-1" },
};

export const atEveryProvider = (names) => Object.fromEntries(Object.keys(PROVIDERS).map((provider) => [provider, names]));
export const idsOf = (models) => Object.entries(models).flatMap(([provider, names]) => names.map((name) => `${provider}/${name}`));

// `models` lists upstream names by provider; clients call them "PROVIDER/NAME".
export function openProviders(build, models, { extraProviders = "", extraModels = "", ...options } = {}) {
  for (const [name, upstreams] of Object.entries(models)) {
    const { kind = name, base, credential = "api_key: upstream-secret" } = PROVIDERS[name];
    extraProviders += `  - { name: ${name}, kind: ${kind}, base_url: "http://127.0.0.1:MOCK${base}", credentials: [{ name: primary, ${credential} }] }\n`;
    for (const upstream of upstreams)
      extraModels += `  - { id: "${name}/${upstream}", provider: ${name}, upstream_model: "${upstream}", price: { input: 1, output: 2 } }\n`;
  }
  return openWorld(build, { extraProviders, extraModels, keepaliveMs: 60000, ...options });
}
