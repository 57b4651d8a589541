// How today's admin API shows the settings in a release's recorded answers.

const isBefore = (release, other) => release.localeCompare(other, "en", { numeric: true }) < 0;

// The audit log keeps what was written at the time.
export function respell(value, release) {
  if (!(value instanceof Object) || String(value.id).startsWith("aud_")) return;
  if (value.reserve_output_tokens === 1024 && !value.reserve_output_set) value.reserve_output_tokens = null;
  delete value.reserve_output_set;
  if (value.source === "user_oauth") delete value.callback;
  if (value.object === "routing" && isBefore(release, "0.7.0")) value.retries.max_attempts = null; // Later, it is set.
  for (const member of Object.values(value)) respell(member, release);
}

export function respelled(release, lines) {
  for (const { question, answer } of lines) {
    respell(answer, release);
    // The upgrade steps have renamed `webhooks` in the file, so it differs from the history's last version.
    if (question.target === "/admin/config/history" && isBefore(release, "0.7.0"))
      for (const version of answer.body.data) version.current = false;
  }
  return lines;
}
