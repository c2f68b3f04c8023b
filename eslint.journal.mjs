// The linter's rule that leaves one answer to the question how far a migration is: components/run/state/migrationState.ts.

const MESSAGE =
  "Only components/run/state/ may look into the journal's entries. Use the MigrationState, or add a field to it.";

/** An entry is recognised by its field `beat`, so the rule also finds an entry or a list that has another name. */
const noQuery = {
  create(context) {
    const { program, getTypeAtLocation } = context.sourceCode.parserServices;
    const isEntry = (type) => type?.getNonNullableType().getProperty("beat") !== undefined;
    const check = (node, name) => {
      if (!program) return;
      const type = getTypeAtLocation(node).getNonNullableType();
      const isList = (type.isUnion() ? type.types : [type]).some((one) => isEntry(one.getNumberIndexType()));
      if (isList || (name === "beat" && isEntry(type))) context.report({ node, message: MESSAGE });
    };
    return {
      MemberExpression: ({ object, property }) => check(object, property.name),
      "ObjectPattern > Property[key.name=beat]": ({ parent }) => check(parent, "beat"),
      ArrayPattern: (node) => check(node),
      ForOfStatement: ({ right }) => check(right),
      SpreadElement: ({ argument }) => check(argument),
    };
  },
};

export const journalRules = {
  files: ["components/**/*.ts", "index.ts", "config.ts"],
  ignores: [
    "components/run/state/**",
    "components/cluster/{journal,olderEntries,stepRecords}.ts",
    // The report prints the journal, and decides nothing.
    "components/cli/report/**",
  ],
  plugins: { journal: { rules: { "no-query": noQuery } } },
  rules: { "journal/no-query": "error" },
};
