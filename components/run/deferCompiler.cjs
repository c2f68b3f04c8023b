// Pulumi's SDK loads the TypeScript compiler at every start, although it needs the compiler only to serialise functions,
// which this program never does. That delays each preview and each update by more than half a second.
const Module = require("node:module");

/** Makes the SDK load the compiler when it first uses it. Call this before the SDK is loaded. */
function deferCompiler() {
  const file = require.resolve("@pulumi/pulumi/typescript-shim");
  if (require.cache[file] !== undefined) return;
  const placeholder = new Module(file);
  const load = () => {
    if (require.cache[file] === placeholder) delete require.cache[file];
    return require(file);
  };
  placeholder.exports = new Proxy({}, { get: (_target, name) => load()[name] });
  placeholder.loaded = true;
  require.cache[file] = placeholder;
}

module.exports = { deferCompiler };
