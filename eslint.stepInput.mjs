// The compiler rejects a step's input where a field is needed that the step has not declared. It accepts that input
// where the field is optional, and the function would then silently get undefined. This rule rejects that, too.
import ts from "typescript";

/** Returns the names of the fields that a step can declare, or none if the type is not a step's input. */
function declarableFields(checker, type) {
  const file = type.getProperty("step")?.declarations?.[0]?.getSourceFile();
  if (!file?.fileName.endsWith("run/stepInput.ts")) return [];
  const union = checker.tryGetMemberInModuleExports("InputField", checker.getSymbolAtLocation(file));
  return checker.getDeclaredTypeOfSymbol(union).types.map(({ value }) => value);
}

/** Returns the optional fields of `wanted` that the input `given`, or the input in the context `given`, lacks. */
function missingFields(checker, given, wanted) {
  const inputs = [given, wanted].map((type) => type.getProperty("input"));
  const [source, target] = inputs.every(Boolean) ? inputs.map(checker.getTypeOfSymbol) : [given, wanted];
  return declarableFields(checker, source).filter(
    (name) => !source.getProperty(name) && target.getProperty(name)?.flags & ts.SymbolFlags.Optional,
  );
}

const declared = {
  create(context) {
    const { program, esTreeNodeToTSNodeMap } = context.sourceCode.parserServices;
    const checker = program.getTypeChecker();
    return {
      "Identifier, MemberExpression, ObjectExpression"(node) {
        const expression = esTreeNodeToTSNodeMap.get(node);
        if (node.parent.type === "SpreadElement" || !ts.isExpression(expression)) return;
        const wanted = checker.getContextualType(expression)?.getNonNullableType();
        if (wanted === undefined) return;
        for (const name of missingFields(checker, checker.getTypeAtLocation(expression), wanted))
          context.report({
            node,
            message: `The field ${name} is read from this input, but is not declared.`,
          });
      },
    };
  },
};

export const stepInputRules = {
  files: ["components/**/*.ts"],
  plugins: { "step-input": { rules: { declared } } },
  rules: { "step-input/declared": "error" },
};
