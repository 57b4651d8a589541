// The package @pydantic/genai-prices, as tools/tests installs it, and its words beside the catalog's.
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";

export const PACKAGE = "@pydantic/genai-prices";
const require = createRequire(new URL("../tests/", import.meta.url));
export const { calcPrice, findProvider } = require(PACKAGE);
export const { version } = JSON.parse(fs.readFileSync(path.join(require.resolve(PACKAGE), "../../package.json")));

// The catalog's name of a provider, and the package's. Those that are no kind are in route/catalog/model_names.c.
export const PROVIDERS = {
  openai: "openai", anthropic: "anthropic", gemini: "google", mistral: "mistral", cohere: "cohere", groq: "groq",
  together: "together", bedrock: "aws", azure: "azure", cerebras: "cerebras", cloudflare: "cloudflare",
  deepseek: "deepseek", fireworks: "fireworks", moonshot: "moonshotai", openrouter: "openrouter",
  perplexity: "perplexity", xai: "x-ai",
};

// In the order of enum usage_tier.
export const TIERS = {
  standard: {},
  priority: { service_tier: "priority" },
  flex: { service_tier: "flex" },
  batch: { processing: "batch" },
};

export function modelsOf(providerId) {
  const { models } = findProvider({ providerId });
  if (providerId === "google") return models.filter(({ id }) => !id.startsWith("claude")); // those are Vertex's
  if (providerId !== "azure") return models;
  return [...models, ...modelsOf("openai").map((model) => ({ ...model, price_variants: [] }))];
}

const NOT_SPEECH = "^(?!.*-[tT][tT][sS](?:$|-))";

function patternsOfRegex(regex) {
  if (regex === NOT_SPEECH) return ["!*-tts", "!*-tts-*"];
  const body = regex.match(/^\^((?:[\w/:-]|\\\.|\\d(?:\{\d\})?|\[[-@]+\])+)\$?$/)?.[1];
  if (!body) throw new Error(`no pattern stands for the regular expression ${regex}`);
  const pattern = body.replace(/\\d(?:\{(\d)\})?/g, (_, count) => "[0-9]".repeat(count ?? 1)).replaceAll("\\.", ".");
  return [regex.endsWith("$") ? pattern : `${pattern}*`];
}

// A match rule as the catalog's patterns, of which the first that matches decides.
export function patternsOf(match) {
  if (match.or) return match.or.flatMap(patternsOf);
  if (match.and?.length === 2 && match.and[1].regex === NOT_SPEECH) return match.and.toReversed().flatMap(patternsOf);
  if (match.equals) return [match.equals];
  if (match.starts_with) return [`${match.starts_with}*`];
  if (match.ends_with) return [`*${match.ends_with}`];
  if (match.contains) return [`*${match.contains}*`];
  if (match.regex) return patternsOfRegex(match.regex);
  throw new Error(`no pattern stands for the rule ${JSON.stringify(match)}`);
}

export function dayArgument(script) {
  const day = process.argv[2] ?? new Date().toISOString().slice(0, 10);
  if (/^\d{4}-\d\d-\d\d$/.test(day) && Date.parse(day)) return day;
  console.error(`usage: ${script} [YYYY-MM-DD]`);
  return process.exit(2);
}
