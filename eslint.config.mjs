import tseslint from "typescript-eslint";
import { journalRules } from "./eslint.journal.mjs";
import { stepInputRules } from "./eslint.stepInput.mjs";
import { securityRules, WRITER_CAST } from "./eslint.security.mjs";

/** The top of a module, or of a function that makes a step. */
const OUTLIVES_A_RUN =
  ':matches(Program, Program > ExportNamedDeclaration, [returnType.typeAnnotation.typeName.name="Step"] > BlockStatement)';
/** `new Map()`, `[]` or `{}`: a constant that is there to be filled. */
const EMPTY_COLLECTION = ["arguments", "elements", "properties"]
  .map((part) => `[declarations.0.init.${part}.length=0][declarations.0.init.type!="CallExpression"]`)
  .join(", ");

/** TypeScript finds a field that a type does not have only where that type is written out. */
const UNTYPED_FACTS = {
  selector: [
    "Property[key.name=/^(observe|act|verify)$/] > :function:not([returnType]):has(ReturnStatement ObjectExpression[properties.length>0])",
    "CallExpression[callee.property.name=append] Property[key.name=observed] > ObjectExpression",
  ].join(", "),
  message: "Name the type of these facts, Facts<ID> or Observation<ID>, or a misspelt field would compile.",
};

export default tseslint.config(
  { ignores: ["node_modules/**", "dist/**", "rehearsal/tools/go/**"] },
  ...tseslint.configs.recommended,
  {
    files: ["**/*.ts"],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      "@typescript-eslint/no-floating-promises": "error",
      "@typescript-eslint/no-misused-promises": "error",
      "@typescript-eslint/await-thenable": "error",
      "@typescript-eslint/no-unused-vars": ["error", { argsIgnorePattern: "^_", varsIgnorePattern: "^_" }],
      "no-restricted-properties": [
        "error",
        { object: "child_process", property: "exec", message: "argv arrays only: execFile or spawn." },
        { object: "child_process", property: "execSync", message: "argv arrays only: execFileSync." },
      ],
      eqeqeq: "error",
    },
  },
  { files: ["**/*.cjs"], rules: { "@typescript-eslint/no-require-imports": "off" } },
  {
    files: ["components/**/*.ts", "index.ts", "config.ts"],
    rules: {
      "no-console": "error",
      "no-restricted-syntax": ["error", UNTYPED_FACTS, WRITER_CAST],
    },
  },
  { files: ["components/access/*.ts"], rules: { "no-restricted-syntax": "off" } },
  ...securityRules,
  stepInputRules,
  journalRules,
  {
    files: ["components/steps/**/*.ts"],
    rules: {
      "no-restricted-syntax": [
        "error",
        {
          selector: `${OUTLIVES_A_RUN} > VariableDeclaration:matches([kind!="const"], ${EMPTY_COLLECTION})`,
          message: "A step keeps no state between its calls: return it from act, and verify gets it.",
        },
        UNTYPED_FACTS,
        WRITER_CAST,
      ],
    },
  },
);
