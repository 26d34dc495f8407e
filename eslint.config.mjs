// SPDX-License-Identifier: Apache-2.0
//
// Lint rules for the dashboard, the driver and their tests.
import js from "@eslint/js";
import ts from "typescript-eslint";

export default ts.config(
    { ignores: ["**/dist"] },
    js.configs.recommended,
    {
        files: ["**/*.mjs"],
        languageOptions: {
            globals: { AbortSignal: false, Buffer: false, console: false, document: false, process: false },
        },
    },
    {
        files: ["**/*.ts", "**/*.tsx"],
        extends: ts.configs.recommendedTypeChecked,
        languageOptions: { parserOptions: { project: "dashboard/tsconfig.json" } },
        rules: {
            "no-restricted-syntax": [
                "error",
                { selector: "[name=/(inner|outer|Adjacent)HTML$/i]", message: "Data must stay text." },
            ],
        },
    },
);
