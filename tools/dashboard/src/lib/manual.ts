// The files of the manual, each with the pages of the dashboard that it explains.
export const MANUAL: Record<string, string> = {
  "reference/dashboard.md": "overview playground",
  "monitoring.md": "live",
  "providers.md": "setup providers models",
  "keys-and-limits.md": "keys key workspaces tokens audit",
  "teams.md": "teams team people person",
  "budgets.md": "budgets alerts balances runs",
  "receipts.md": "receipts cost recommendations what-if",
  "slow-or-expensive.md": "latency",
  "routing.md": "routing",
  "endpoints.md": "endpoints",
  "mcp.md": "mcp",
  "http.md": "http",
  "guardrails.md": "guardrails",
  "cache.md": "cache",
  "reference/api.md": "api",
  "reference/configuration.md": "configuration",
  "cluster.md": "cluster",
  "sign-in.md": "sign-in-settings",
};

export const manualOf = (page: string) => Object.keys(MANUAL).find((file) => MANUAL[file]?.split(" ").includes(page));
