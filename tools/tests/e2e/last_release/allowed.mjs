// Where the build may be worse than the last release. Each entry has:
//   difference   a pattern for the lines that the comparison prints
//   changelog    the words of CHANGELOG.md that tell users, which have to stand above the last release's heading
//
// For example: { difference: /^bursts, .*: is refused/, changelog: "Fewer fit at once" }
export const ALLOWED = [
  {
    difference: /^PATCH, .*: lacks: (users\.)?budget\.reserve_output_set( = false)?$/,
    changelog: "Responses no longer have `reserve_output_set`",
  },
  // These requests set none, and 1024 was the default.
  {
    difference: /^PATCH, .*: lacks: (users\.)?budget\.reserve_output_tokens = 1024$/,
    changelog: "expect `null` for a `max_attempts` or `reserve_output_tokens` that nobody has set",
  },
  {
    difference: /^PATCH, .*: lacks: retention\.store_(prompts|responses) = false$/,
    changelog: "expect `null` for a workspace's unset `store_prompts` and `store_responses`",
  },
];
