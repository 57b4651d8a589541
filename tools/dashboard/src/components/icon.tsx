// The menu's icons: strokes on a grid of 16.
const STROKES: Record<string, string> = {
  overview: "M2 2h4.5v4.5H2zM9.5 2H14v4.5H9.5zM2 9.5h4.5V14H2zM9.5 9.5H14V14H9.5z",
  keys: "M7 9a3 3 0 1 0 .1.1L14 2M11 5l2 2",
  teams: "M6 7a2.5 2.5 0 1 0-.1 0M1.5 14a4.5 4.5 0 0 1 9 0M11 2.5a2.5 2.5 0 0 1 0 4M12.5 10q2 1.5 2 4",
  budgets: "M3 13a6.5 6.5 0 1 1 10 0M8 9.5l3-3",
  receipts: "M3 2h10v12l-2.5-1.5L8 14l-2.5-1.5L3 14zM6 6h4M6 9h4",
  cost: "M3 14V9M8 14V2M13 14V6",
  models: "M8 1.5 14 5v6l-6 3.5L2 11V5zM2 5l6 3 6-3M8 8v6",
  providers: "M2 2h12v5H2zM2 9h12v5H2zM5 4.5h.1M5 11.5h.1",
  projects: "M6 1.5v3M10 1.5v3M4 4.5h8V7a4 4 0 0 1-8 0zM8 11v3.5",
  guardrails: "M8 1.5 2.5 4c0 5 1.5 8.5 5.5 10.5C12 12.5 13.5 9 13.5 4z",
  playground: "M4 2.5v11L13 8z",
  configuration: "M2 5h12M2 11h12M6 3v4M10 9v4",
};

export const Icon = ({ name }: { name: string }) => (
  <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
    <path d={STROKES[name]} />
  </svg>
);
