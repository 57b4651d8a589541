// Light or dark: as the system says, until the user chooses.
import { computed, effect, signal } from "@preact/signals";

const STORED_THEME = "tollgate.theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const systemIsDark = signal(prefersDark.matches);
const chosen = signal(localStorage.getItem(STORED_THEME));

export const theme = computed(() => chosen.value ?? (systemIsDark.value ? "dark" : "light"));

prefersDark.addEventListener("change", (event) => (systemIsDark.value = event.matches));
effect(() => void (document.documentElement.dataset.theme = theme.value));

export function toggleTheme() {
  chosen.value = theme.value === "dark" ? "light" : "dark";
  localStorage.setItem(STORED_THEME, chosen.value);
}
