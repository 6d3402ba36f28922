import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import globals from "globals";
import ts from "typescript-eslint";

export default defineConfig(
  { ignores: ["dist"] },
  { languageOptions: { globals: globals.node }, extends: [js.configs.recommended] },
  { files: ["src/**/*.cts"], languageOptions: { parserOptions: { projectService: true } }, extends: [ts.configs.recommendedTypeChecked] },
);
