// A developer's terminal: an interactive shell in a tmux server of its own, which takes pastes and keys and shows its screen.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../e2e/support/harness.mjs";

const PATIENCE_MS = 90000,
  POLL_MS = 500;

// Claude Code's questions have two choices, and begin at "No".
export async function agree(terminal, choice) {
  await terminal.shows(new RegExp(choice));
  async function reach() {
    terminal.press(terminal.screen().indexOf(choice) < terminal.screen().indexOf("No, ") ? "Up" : "Down");
    await sleep(500);
    return terminal.screen().includes(`❯ ${choice}`);
  }
  await eventually(reach, choice, 60000);
  terminal.press("Enter");
}

export function openTerminal(build, home, shell) {
  const env = { HOME: home, SHELL: shell, LANG: "C.UTF-8", PATH: `${build}/real/agents/bin:${process.env.PATH}` },
    socket = `${home}/${randomUUID().slice(0, 8)}`;
  const tmux = (words, input) => execFileSync("tmux", ["-S", socket, ...words], { env, input, encoding: "utf8" });
  const screen = () => tmux(["capture-pane", "-p", "-J"]);
  tmux(["new-session", "-d", "-x", "140", "-y", "50", "-c", `${home}/work`, shell, "-i"]);
  return {
    async enter(text) {
      tmux(["load-buffer", "-"], text);
      tmux(["paste-buffer", "-p"]);
      await sleep(POLL_MS); // an agent takes an Enter that comes at once for a part of the paste
      tmux(["send-keys", "Enter"]);
    },
    async shows(pattern) {
      for (const endMs = Date.now() + PATIENCE_MS; !pattern.test(screen()); await sleep(POLL_MS))
        assert.ok(Date.now() < endMs, `the terminal does not show ${pattern}:\n${screen()}`);
      return pattern.exec(screen());
    },
    screen,
    press: (key) => tmux(["send-keys", key]),
    keep(name) {
      fs.mkdirSync(`${build}/screenshots`, { recursive: true });
      fs.writeFileSync(`${build}/screenshots/${name}.txt`, screen());
    },
    close: () => tmux(["kill-server"]),
  };
}
