// The menu's icons: strokes on a grid of 16.
const STROKES: Record<string, string> = {
  setup: "M3 14V2h10l-2 3 2 3H3",
  live: "M1 8h3l2-5 4 10 2-5h3",
  receipts: "M3 2h10v12l-2.5-1.5L8 14l-2.5-1.5L3 14zM6 6h4M6 9h4",
  runs: "M2 3.5h5M5 8h6M9 12.5h5",
  latency: "M8 14.5a5.5 5.5 0 1 0-.1 0M8 9l2.5-2.5M6 1.5h4",
  cost: "M3 14V9M8 14V2M13 14V6",
  recommendations: "M6 14h4M6 11.5V10a4.2 4.2 0 1 1 4 0v1.5z",
  "what-if": "M8 14V8L3 3m0 3V3h3M8 8l5-5m0 3V3h-3",
  providers: "M2 2h12v5H2zM2 9h12v5H2zM5 4.5h.1M5 11.5h.1",
  models: "M8 1.5 14 5v6l-6 3.5L2 11V5zM2 5l6 3 6-3M8 8v6",
  routing: "M1.5 8H6l3-4.5h5M6 8l3 4.5h5M12 1.5l2 2-2 2M12 10.5l2 2-2 2",
  endpoints: "M2 8h8M7 5l3 3-3 3M10 2h4v12h-4",
  mcp: "M6 1.5v3M10 1.5v3M4 4.5h8V7a4 4 0 0 1-8 0zM8 11v3.5",
  http: "M8 14a6 6 0 1 0-.1 0M2 8h12M8 2q-5 6 0 12M8 2q5 6 0 12",
  cache: "M9 1.5 3 9h5l-1 5.5L13 7H8z",
  guardrails: "M8 1.5 2.5 4c0 5 1.5 8.5 5.5 10.5C12 12.5 13.5 9 13.5 4z",
  playground: "M4 2.5v11L13 8z",
  keys: "M7 9a3 3 0 1 0 .1.1L14 2M11 5l2 2",
  teams: "M6 7a2.5 2.5 0 1 0-.1 0M1.5 14a4.5 4.5 0 0 1 9 0M11 2.5a2.5 2.5 0 0 1 0 4M12.5 10q2 1.5 2 4",
  workspaces: "M2 2h4.5v4.5H2zM9.5 2H14v4.5H9.5zM2 9.5h4.5V14H2zM9.5 9.5H14V14H9.5z",
  budgets: "M3 13a6.5 6.5 0 1 1 10 0M8 9.5l3-3",
  balances: "M1.5 3h13v10h-13zM1.5 6.5h13M4 10h2",
  configuration: "M2 5h12M2 11h12M6 3v4M10 9v4",
  cluster: "M6 2h4v4H6zM2 10h4v4H2zM10 10h4v4h-4zM7 6l-3 4M9 6l3 4",
  tokens: "M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2",
  audit: "M8 14a6 6 0 1 0-.1 0M8 5v3l2 2",
  api: "M5 4 1.5 8 5 12M11 4l3.5 4-3.5 4",
};

export const Icon = ({ name }: { name: string }) => (
  <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
    <path d={STROKES[name]} />
  </svg>
);
