// The block that a developer pastes into bash or zsh to connect Claude Code, Codex and opencode. It writes files of its
// own, which the agents lay over the developer's settings, so it never has to edit their JSON or TOML. Editors and
// Windows get the same settings as files.

/** The model that each agent asks for by itself, and the next best families. */
const MODELS: Record<string, { usual: string; families: RegExp[] }> = {
  "Claude Code": { usual: "claude-opus-5-6", families: [/claude-opus-.*/, /claude-sonnet-.*/, /claude.*/, /gpt-\d.*/] },
  Codex: { usual: "gpt-6.3-astra", families: [/gpt-\d[\d.]*(-astra)?$/, /gpt-\d.*/, /claude-opus-.*/, /claude.*/] },
  "Gemini CLI": { usual: "gemini-3.1-pro-preview", families: [/gemini-.*-pro.*/, /gemini-.*/] },
};

const isUsual = (client: string, id: string) => id.split("/").at(-1) === MODELS[client]?.usual;

function newestOf(family: RegExp, ids: string[]) {
  const version = (id: string) => family.exec(id)?.[0].replace(/[-@]\d{4}.*/, "") ?? "";
  return ids.filter(version).sort((a, b) => version(b).localeCompare(version(a), "en", { numeric: true }))[0];
}

/** The best of the chat models `ids` for this client. */
export const modelFor = (client: string, ids: string[]): string | undefined =>
  ids.find((id) => isUsual(client, id)) ??
  MODELS[client]?.families.map((family) => newestOf(family, ids)).find(Boolean) ??
  ids[0];

/** Undefined where the gateway serves the agent's own choice. */
function otherModel(client: string, ids: string[]) {
  const id = modelFor(client, ids);
  return id && !isUsual(client, id) ? id : undefined;
}

const json = JSON.stringify;

/** One word for a shell, on one line, so that it cannot end a here-document. */
const quoted = (text: string) => `'${text.replace(/\n/g, " ").replace(/'/g, "'\\''")}'`;

function claudeVariables(origin: string, secret: string, ids: string[]): Record<string, string> {
  const model = otherModel("Claude Code", ids);
  return {
    ANTHROPIC_BASE_URL: origin,
    ANTHROPIC_AUTH_TOKEN: secret,
    ...(model && { ANTHROPIC_MODEL: model }),
    // What the developer used before must neither reach the gateway nor lead past it.
    ANTHROPIC_API_KEY: "",
    CLAUDE_CODE_USE_BEDROCK: "",
    CLAUDE_CODE_USE_FOUNDRY: "",
    CLAUDE_CODE_USE_VERTEX: "",
  };
}

/** Lines of TOML. `key` is the provider's member that gives the key. Codex itself knows only OpenAI's models. */
function codexSettings(origin: string, key: string, ids: string[]) {
  const model = otherModel("Codex", ids);
  const catalog = model && !/gpt-\d/.test(model) ? `, model_catalog_url = ${json(`${origin}/v1/me/codex`)}` : "";
  return [
    ...(model ? [`model = ${json(model)}`] : []),
    'model_provider = "tollgate"',
    `model_providers.tollgate = { name = "tollgate", base_url = ${json(`${origin}/v1`)}, ${key}${catalog} }`,
  ];
}

/** What to put into the agents' own settings, by each file's path in the home folder. It needs no shell or variable. */
export const setupFiles = (origin: string, secret: string, ids: string[]) => ({
  ".claude/settings.json": json({ promptCacheTtl: "1h", env: claudeVariables(origin, secret, ids) }, null, 2),
  ".codex/config.toml": codexSettings(origin, `http_headers = { Authorization = "Bearer ${secret}" }`, ids).join("\n"),
});

/**
 * Claude Code takes some subcommands for a prompt if an option comes first, and reads only the last `--settings`. So a
 * first word that may be a subcommand gets variables instead, which no settings file can override.
 * A local installation is an alias for its path, which would pass by the function `claude`.
 */
const claudeFunctions = (variables: Record<string, string>) => `function tollgate_claude { (
  program=$1 by=file; shift
  case \${1-} in
  auth|setup-token) exec env "$program" "$@" ;;
  ''|-*|*[^a-z-]*|agents) ;;
  *) by=variables ;;
  esac
  for word; do case $word in --settings|--settings=*|attach|logs|stop|kill|rm|respawn) by=variables ;; esac; done
  if [ $by = file ]; then exec env "$program" --settings ~/.config/tollgate/claude.json "$@"; fi
  export ${Object.entries(variables)
    .map(([name, value]) => `${name}=${quoted(value)}`)
    .join(" ")}
  export CLAUDE_CODE_PROVIDER_MANAGED_BY_HOST=1 CLAUDE_CODE_PROMPT_CACHE_TTL=1h
  exec env "$program" "$@"
) }
function claude { tollgate_claude claude "$@"; }
case $(alias claude 2>/dev/null) in
*tollgate_claude*) ;;
*/claude*) eval "alias claude='tollgate_claude '$(alias claude | sed 's/^[^=]*=//')" ;;
esac`;

// Codex refuses a profile with these commands, and a second profile. Those that can call a model get single settings.
const CODEX_PLAIN = "login|logout|update|doctor|features|plugin|completion|help|migrate-rollouts|exec-server";
const CODEX_NO_PROFILE = "agents|app-server|remote-control|debug|-p*|--profile|--profile=*";

const codexFunction = (settings: string[]) => `function codex { (
  case "$*" in *--help) ;; 'debug app-server '*|remote-control|'remote-control start'*)
    echo 'tollgate: this starts a server that reads only config.toml. Copy tollgate.config.toml into that file, and use "command codex".' >&2; exit 1 ;;
  esac
  case \${1-} in ${CODEX_PLAIN}) exec env codex "$@" ;; esac
  for word; do case $word in ${CODEX_PLAIN}|${CODEX_NO_PROFILE})
    exec env codex ${settings.map((line) => `-c ${quoted(line)}`).join(" ")} "$@" ;;
  esac; done
  exec env codex --profile tollgate "$@"
) }`;

/** Each value stands within one line of a quoted here-document, as JSON or as a quoted word, so it stays text. */
export function setupBlock(origin: string, secret: string, ids: string[]) {
  const env = claudeVariables(origin, secret, ids);
  const codex = codexSettings(origin, 'env_key = "TOLLGATE_KEY"', ids);
  return `sh -eu <<'SETUP' && . ~/.config/tollgate/shell
umask 077
codex=\${CODEX_HOME:-$HOME/.codex}
mkdir -p ~/.config/tollgate "$codex"
cd ~/.config/tollgate
cat >shell <<'END'
export TOLLGATE_KEY=${secret}
${claudeFunctions(env)}
${codexFunction(codex)}
function opencode { env OPENCODE_CONFIG="\${OPENCODE_CONFIG:-$HOME/.config/tollgate/opencode.json}" opencode "$@"; }
END
cat >status <<'END'
url = ${json(`${origin}/v1/me?format=text`)}
header = "Authorization: Bearer ${secret}"
END
own=
if grep -qs '"statusLine"' "\${CLAUDE_CONFIG_DIR:-$HOME/.claude}/settings.json"; then own=2d; fi
sed "$own" >claude.json <<'END'
{ "promptCacheTtl": "1h",
  "statusLine": { "type": "command", "command": "curl -fsm 3 -K ~/.config/tollgate/status || echo Budget unknown" },
  "env": ${json(env)} }
END
cat >"$codex/tollgate.config.toml" <<'END'
${codex.join("\n")}
END
case \${SHELL-} in *zsh) rc=\${ZDOTDIR:-$HOME}/.zshrc ;; *) rc=$HOME/.bashrc ;; esac
grep -qs tollgate/shell "$rc" || printf '\\n%s\\n' '. ~/.config/tollgate/shell' >>"$rc"
curl -fsSm 10 -K status
curl -fsm 10 -o opencode.json -K - <<'END' || echo 'opencode is not connected, since this key cannot list the models.'
url = ${json(`${origin}/v1/me/opencode`)}
header = "Authorization: Bearer ${secret}"
END
echo 'Connected. Start claude, codex or opencode.'
SETUP
`;
}
