// The rules of `make lint` for JavaScript.
import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { languageOptions: { globals: globals.nodeBuiltin }, rules: { "no-unused-vars": ["error", { ignoreRestSiblings: true }] } },
];
