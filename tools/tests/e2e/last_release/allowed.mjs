// Where the build may be worse than the last release. Each entry has:
//   difference   a pattern for the lines that the comparison prints
//   changelog    the words of CHANGELOG.md that tell users, which have to stand above the last release's heading
//
// For example: { difference: /^bursts, .*: is refused/, changelog: "Fewer fit at once" }
export const ALLOWED = [
  // Half of one call's worst case is below 2 USD here. It exceeds the earlier quarter of a budget only in a small one.
  { difference: /, under [15] USD: reserves more: [01]\./, changelog: "Large bursts under small budgets wait" },
  // Calls that run together had ever smaller parts of a budget.
  {
    difference: /^(bursts|lost connections|a dead owner), .*, under \d+ USD, call \d+: reserves more: [01]\./,
    changelog: "Large bursts under small budgets wait",
  },
  // Here the figure is the sum of all calls so far, which stays within the budget.
  {
    difference: /^bursts, 100 short chats, under 5 USD, call \d+: reserves more: [2-4]\./,
    changelog: "Large bursts under small budgets wait",
  },
  // This call's worst case has the rates of a long prompt, and half of it is 2.69 USD.
  {
    difference: /^responses, gpt-5.4, a turn of 500 kB, .*, under 5 USD: reserves more: 2\.69/,
    changelog: "Large bursts under small budgets wait",
  },
  // The dearest image has more tokens than were reserved.
  {
    difference: /^every route, \/v1\/images\/\w+, under \d+ USD: reserves more: 0\.0[12]/,
    changelog: "each billed unit",
  },
  // These calls had a cap, which they no longer need. The second then gets its model's default, as without a budget.
  {
    difference: /, (streamed|call \d+)(, under \d+ USD)?: lacks: header.x-gateway-dropped$/,
    changelog: "Other calls never shorten an answer",
  },
  {
    difference:
      /^every route, \/v1\/chat\/completions, under 1 USD: (may write fewer tokens: 4096,|lacks: header.x-gateway-output-cap)/,
    changelog: "Other calls never shorten an answer",
  },
  // A call whose connection is lost is repeated, since that blocks no money.
  { difference: /^lost connections, a short chat is cut, .*: is dearer: /, changelog: "may be billed again" },
  // Anthropic refuses these schemas in a direct call too. Translated, the simulator's answer breaks them.
  {
    difference:
      /^formats, .*(open object|maps?), (in Messages|with a web search): is refused: (400|422 schema_violation)/,
    changelog: "no longer loosened in silence",
  },
  {
    difference: /^PATCH, workspace, .*: lacks: retention.(responses_ttl_seconds = 86400|kept_bytes = 1073741824)$/,
    changelog: "Stored responses last 30 days",
  },
];
