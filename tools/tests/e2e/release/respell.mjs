// How today's admin API shows the settings in a release's recorded answers.

// The audit log keeps what was written at the time.
function respell(value, release) {
  if (!(value instanceof Object) || String(value.id).startsWith("aud_")) return;
  if (value.reserve_output_tokens === 1024 && !value.reserve_output_set) value.reserve_output_tokens = null;
  delete value.reserve_output_set;
  if (value.source === "user_oauth") delete value.callback;
  // From 0.7.0 on, the recorder sets this number.
  if (value.object === "routing" && release.localeCompare("0.7.0", "en", { numeric: true }) < 0)
    value.retries.max_attempts = null;
  for (const member of Object.values(value)) respell(member, release);
}

export function respelled(release, lines) {
  for (const { answer } of lines) respell(answer, release);
  return lines;
}
