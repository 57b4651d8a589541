// Where the build may be worse than the last release. Each entry has:
//   difference   a pattern for the lines that the comparison prints
//   changelog    the words of CHANGELOG.md that tell users, which have to stand above the last release's heading
//
// For example: { difference: /^bursts, .*: is refused/, changelog: "Fewer fit at once" }
export const ALLOWED = [];
